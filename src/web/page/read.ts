/** Keeps the answer of a call that changes nothing up to date. */

import { useEffect, useState } from "preact/hooks";
import type { CallError, Outcome } from "../page-data.ts";
import { call, pause } from "./server.ts";

export interface Read<T> {
  /** The last answer, also after an error. */
  readonly value: T | null;
  readonly error: CallError | null;
}

/** Debounce delay, so that a burst of keystrokes causes only one call. */
const typingMs = 120;

/** A closing dialog waits no longer for the lists behind it. */
const rereadMs = 1_500;
const rereads = new Set<() => Promise<void>>();

/** Reads the lists of the page again after a change, so that the next dialog shows and names the new version. */
export async function reread(): Promise<void> {
  await Promise.race([Promise.all([...rereads].map((ask) => ask())), pause(rereadMs)]);
}

/** Asks once, and again only after a change of `fields`. */
export function useOnce<T>(name: string, fields: object): Read<T> {
  const [outcome, setOutcome] = useState<Outcome<T> | null>(null);
  useEffect(() => {
    let isWanted = true;
    setOutcome(null);
    void call<T>(name, fields).then((read) => isWanted && setOutcome(read));
    return () => void (isWanted = false);
  }, [name, JSON.stringify(fields)]);
  return { value: null, error: null, ...outcome };
}

/** Asks again after each change of `fields`, and after each `everyMs` while the tab is visible. Null asks nothing. */
export function useRead<T>(name: string, fields: object | null, everyMs = 2_000): Read<T> {
  const [read, setRead] = useState<Read<T>>({ value: null, error: null });
  useEffect(() => {
    if (fields === null) return setRead({ value: null, error: null });
    // An answer counts only if no later question was sent.
    let latest = 0;
    const ask = async (): Promise<void> => {
      const own = ++latest;
      clearTimeout(timer);
      const outcome = document.hidden ? null : await call<T>(name, fields);
      if (own !== latest) return;
      if (outcome !== null) setRead(({ value }) => ({ value, error: null, ...outcome }));
      timer = setTimeout(ask, outcome === null ? 500 : everyMs);
    };
    let timer = setTimeout(ask, read.value === null && read.error === null ? 0 : typingMs);
    if (name.endsWith(".Rows") || name.endsWith(".List")) rereads.add(ask);
    return () => (latest++, rereads.delete(ask), clearTimeout(timer));
  }, [name, JSON.stringify(fields)]);
  return read;
}
