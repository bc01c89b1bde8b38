/** What a call of the page is. `calls.ts` has the table. */

import type { DaemonSession } from "../../client/session/daemon-session.ts";
import type { ClusterState } from "../views/cluster-state.ts";
import type { Fields } from "./fields.ts";
import type { Jobs } from "./jobs.ts";
import type { Notice } from "../page-data.ts";
import { asSentence } from "../sentence.ts";
import { refusalText } from "../views/refusal-text.ts";

export interface CallParts {
  readonly fields: Fields;
  readonly session: DaemonSession;
  /** Sends a change with the id that the page has given to the action. */
  readonly write: DaemonSession["write"];
  readonly workloads: ClusterState["workloads"];
  readonly state: ClusterState;
  readonly jobs: Jobs;
  /** Aborted when the browser has gone, or the daemon is replaced. */
  readonly signal: AbortSignal;
}

/**
 * `read` changes nothing. `input` goes to a guest. `write` has a request id, so it can be repeated. `once` has none:
 * the server remembers its outcome. `may` is the lowest role; by default viewer for `read`, and otherwise operator.
 */
export type Call = { readonly may?: "operator" | "admin" } & (
  | { readonly is: "read" | "input" | "write" | "once"; readonly run: (parts: CallParts) => Promise<unknown> }
  | { readonly is: "read" | "input"; readonly stream: (parts: CallParts) => AsyncIterable<unknown> }
);

/** Returns the part of an answer that the page shows when the dialog is done. */
export function warningsOf(texts: readonly string[]): Pick<Notice, "warnings"> {
  const warnings = texts.filter(Boolean).map((text) => asSentence(refusalText(text.replace(/^warning: /, ""))));
  return warnings.length === 0 ? {} : { warnings };
}
