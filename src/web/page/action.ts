/** Changes that the user asks for. Each has one id for all its attempts, so it is applied once. */

import { createContext, type ComponentChildren } from "preact";
import { useContext, useRef, useState } from "preact/hooks";
import type { CallError, Frame, Outcome } from "../page-data.ts";
import { call, pause } from "./server.ts";
import { reread } from "./read.ts";

export interface Action {
  readonly isBusy: boolean;
  /** While `isBusy`, it says why the outcome is not known yet. */
  readonly error: CallError | null;
  /** Resolves to the answer, or to null after a refusal. */
  readonly run: <T = object>(name: string, fields: object) => Promise<T | null>;
  readonly clear: () => void;
}

/** Errors of a retry that do not show whether an earlier attempt has succeeded. */
const undecided = ["UNREACHABLE", "NO_LEADER", "NOT_LEADER", "OVERLOADED"];
const askForMs = 120_000;

/** Repeats a call while its outcome is unknown. `onUnknown` gets the reason. */
export async function callOnce<T>(
  name: string,
  fields: object,
  onUnknown: (error: CallError) => void,
): Promise<Outcome<T>> {
  const request = { ...fields, id: crypto.randomUUID() };
  const endMs = Date.now() + askForMs;
  let outcome = await call<T>(name, request);
  while ("error" in outcome && outcome.error.mayRepeat && Date.now() < endMs) {
    onUnknown(outcome.error);
    await pause(1_000);
    const next = await call<T>(name, request);
    if (!("error" in next && undecided.includes(next.error.code))) outcome = next;
  }
  return outcome;
}

export function useAction(): Action {
  const [state, setState] = useState<Pick<Action, "isBusy" | "error">>({ isBusy: false, error: null });
  const isRunning = useRef(false);
  const run = async <T>(name: string, fields: object): Promise<T | null> => {
    if (isRunning.current) return null;
    isRunning.current = true;
    setState({ isBusy: true, error: null });
    const outcome = await callOnce<T>(name, fields, (error) => setState({ isBusy: true, error }));
    await reread();
    isRunning.current = false;
    setState({ isBusy: false, error: "error" in outcome ? outcome.error : null });
    return "error" in outcome ? null : outcome.value;
  };
  return {
    ...state,
    run,
    clear: () => setState((before) => (before.isBusy ? before : { isBusy: false, error: null })),
  };
}

/** What all parts of a page can use. */
export interface Shell {
  readonly frame: Frame;
  /** For buttons outside of dialogs. Its outcome appears at the top of the page. */
  readonly action: Action;
  /** Shows a dialog; null closes it. */
  readonly open: (dialog: ComponentChildren) => void;
}

export const ShellContext = createContext<Shell | null>(null);

export function useShell(): Shell {
  const shell = useContext(ShellContext);
  if (shell === null) throw new Error("pages are inside the shell");
  return shell;
}
