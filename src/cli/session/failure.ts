/** Formats errors of commands (what, where, why, what next, code), and maps them to exit statuses (row O3). */

import { UserError, exitStatus } from "../../base/errors.ts";
import { printable } from "../../client/values/printable.ts";
import { adviceFor } from "./advice.ts";
import { mayNameNodes, type NodeNames, withNodeNames } from "../../client/session/node-names.ts";
import { type FailureDetail, detailOf, userErrorOf, mayRepeat } from "../../client/session/user-error.ts";
import { inputErrorOf } from "../../client/settings/usage-error.ts";
import { inStandardWords } from "../../core/state-machine/texts/phrase-match.ts";

export interface Failure {
  readonly exit: number;
  /** For stderr; may be empty. */
  readonly text: string;
  /** For stdout with `--json`; null: print nothing. */
  readonly json: { readonly error: FailureDetail } | null;
}

/** Translates a thrown value for the user. `command` is the command line, for the hint to its help. */
export function failureOf(thrown: unknown, command: string): Failure {
  const exit = requestedExit(thrown);
  if (exit !== null) return { exit, text: "", json: null };
  const error = inputErrorOf(thrown, `See \`${command} --help\`.`);
  if (error === null) return bug(thrown);
  const text = withNodeNames(renderError(error), namesOfErrors.get(thrown as Error) ?? new Map());
  return { exit: error.exit, text, json: { error: detailOf(error) } };
}

const namesOfErrors = new WeakMap<Error, NodeNames>();

/** Makes the text of an error show the names of nodes. Its JSON keeps their ids. */
export async function nameNodesIn(thrown: Error, ask: () => Promise<NodeNames>): Promise<void> {
  const error = userErrorOf(thrown);
  if (error !== null && mayNameNodes(renderError(error))) namesOfErrors.set(thrown, await ask());
}

function renderError(error: UserError): string {
  const { node, group, leader } = error.place;
  const next = [error.place.next, adviceFor(error.message, error.phrase)].filter(Boolean).join(" ");
  // Every cluster has the group `meta`, so its name says nothing.
  const where = [
    node && `node ${node}`,
    group && group !== "meta" && `group ${group}`,
    leader && `the leader is ${leader}`,
  ]
    .filter(Boolean)
    .join(", ");
  const again = mayRepeat(error) ? " (the command can be repeated safely)" : "";
  return [
    `error: ${multiline(inStandardWords(error.message, error.phrase))}`,
    ...(where ? [`  where  ${printable(where)}`] : []),
    ...(next ? [`  next   ${printable(next)}`] : []),
    `  code   ${error.code}${again}`,
  ].join("\n");
}

function multiline(text: string): string {
  return text.split("\n").map(printable).join("\n         ");
}

/** Returns the exit status if oclif ends the command early, which it does by an exception. */
function requestedExit(thrown: unknown): number | null {
  if (!(thrown instanceof Error) || (thrown as { code?: unknown }).code !== "EEXIT") return null;
  return (thrown as { oclif?: { exit?: number } }).oclif?.exit ?? 0;
}

function bug(thrown: unknown): Failure {
  const stack = thrown instanceof Error ? (thrown.stack ?? String(thrown)) : String(thrown);
  const message = `this is a bug of blixard: ${thrown instanceof Error ? thrown.message : String(thrown)}`;
  const detail = {
    code: "FAILED",
    message,
    node: null,
    group: null,
    leader: null,
    next: "Report it with the stack on stderr.",
    retrySafe: false,
  };
  return {
    exit: exitStatus.failed,
    text: `${stack}\n\nThis is a bug of blixard; please report it with the lines above.`,
    json: { error: detail },
  };
}
