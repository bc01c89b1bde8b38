/** Keeps the answer of a call that changes nothing up to date. */

import { useEffect, useState } from "preact/hooks";
import type { CallError } from "../page-data.ts";
import { call } from "./server.ts";

export interface Read<T> {
  /** The last answer, also after an error. */
  readonly value: T | null;
  readonly error: CallError | null;
}

/** Debounce delay, so that a burst of keystrokes causes only one call. */
const typingMs = 120;

/** Asks again after each change of `fields`, and after each `everyMs` while the tab is visible. Null asks nothing. */
export function useRead<T>(name: string, fields: object | null, everyMs = 2_000): Read<T> {
  const [read, setRead] = useState<Read<T>>({ value: null, error: null });
  useEffect(() => {
    if (fields === null) return setRead({ value: null, error: null });
    let isCurrent = true;
    const ask = async (): Promise<void> => {
      const outcome = document.hidden ? null : await call<T>(name, fields);
      if (!isCurrent) return;
      if (outcome !== null) setRead(({ value }) => ({ value, error: null, ...outcome }));
      timer = setTimeout(ask, outcome === null ? 500 : everyMs);
    };
    let timer = setTimeout(ask, read.value === null && read.error === null ? 0 : typingMs);
    return () => ((isCurrent = false), clearTimeout(timer));
  }, [name, JSON.stringify(fields)]);
  return read;
}
