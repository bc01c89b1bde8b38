/** Keeps the content of the page up to date. */

import { useLayoutEffect, useState } from "preact/hooks";
import type { CallError, Update } from "../page-data.ts";
import { linesOf, whileVisible } from "./server.ts";

export interface Live {
  readonly update: Update | null;
  /** The address to which `update` belongs. */
  readonly address: string;
  /** The time of the last line before the connection broke. */
  readonly lostMs: number | null;
  readonly refusal: CallError | null;
}

/** The connection counts as lost after this silence. The server sends a line every 5 s. */
const silenceMs = 20_000;

/** `token` counts the tokens that the page has got. */
export function useLive(address: string, token: number): Live {
  const [live, setLive] = useState<Live>({ update: null, address: "", lostMs: null, refusal: null });
  // Use a layout effect, so that the request is sent before the first paint.
  useLayoutEffect(() => {
    let heardMs = Date.now();
    return whileVisible(async (hidden) => {
      const silent = new AbortController();
      let timer = setTimeout(() => silent.abort(), silenceMs);
      try {
        const signal = AbortSignal.any([hidden, silent.signal]);
        for await (const line of linesOf(`/live?${new URLSearchParams({ page: address })}`, { signal })) {
          clearTimeout(timer);
          timer = setTimeout(() => silent.abort(), silenceMs);
          heardMs = Date.now();
          if (line === "" || hidden.aborted) continue;
          const update = JSON.parse(line) as Update | { readonly error: CallError };
          if ("error" in update)
            return (setLive({ update: null, address, lostMs: null, refusal: update.error }), "done");
          setLive({ update, address, lostMs: null, refusal: null });
        }
      } catch {
        // Ignore the error. The page shows a notice about the lost connection (`lostMs`).
      } finally {
        clearTimeout(timer);
      }
      if (!hidden.aborted) setLive((before) => ({ ...before, lostMs: heardMs }));
      return "again";
    });
  }, [address, token]);
  return live;
}
