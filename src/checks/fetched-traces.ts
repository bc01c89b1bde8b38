/** Gives `trace show` and `trace export` the traces of a running cluster as files. */

import { notify } from "../cli/terminal/output.ts";
import { UserError } from "../base/errors.ts";
import { lastClocks } from "../trace/trace-ends.ts";
import type { MemberCopy } from "../verify/follow/trace-source.ts";
import { ClusterCopies, type CopyOptions } from "./cluster-copies.ts";

export interface FetchedTraces {
  readonly paths: readonly string[];
  /** The lines after this clock may depend on lines that were not copied. */
  readonly lastClock?: number;
}

/** Calls `use` with `paths`, or without any, with copies of the traces of all members. */
export async function withTraces<T>(
  paths: readonly string[],
  options: CopyOptions & { readonly timeoutMs: number | undefined },
  use: (traces: FetchedTraces) => T | Promise<T>,
): Promise<T> {
  if (paths.length > 0) return use({ paths });
  const copies = await ClusterCopies.open(options);
  const { timeoutMs } = options;
  const signal = timeoutMs === undefined ? new AbortController().signal : AbortSignal.timeout(Math.ceil(timeoutMs));
  const close = (): void => copies.close();
  // A command whose reader has ended, as in `| head`, exits at once.
  process.once("exit", close);
  try {
    await fetchAll(copies, signal);
    const before = lastClocks(copies.directory);
    // All lines on which the copied ones depend were written before the second round.
    for (const { name, reason } of await fetchAll(copies, signal))
      notify(`warning: the last lines of ${name} are missing, because it does not answer: ${reason}`);
    const grown = [...lastClocks(copies.directory)].filter(([node, clock]) => clock !== before.get(node));
    return await use({
      paths: [copies.directory],
      lastClock: Math.min(...grown.map(([node]) => before.get(node) ?? 0)),
    });
  } finally {
    process.off("exit", close);
    close();
  }
}

/** Copies each trace to its end once. Returns the members that are silent. */
async function fetchAll(copies: ClusterCopies, signal: AbortSignal): Promise<readonly MemberCopy[]> {
  const complete = new Set<string>();
  for (;;) {
    const members = await copies.fetch((node) => !complete.has(node), signal);
    if (signal.aborted) {
      const next = "Give more time with --timeout.";
      throw new UserError("TIMEOUT", "the traces of the cluster were not copied within the time limit", { next });
    }
    for (const { node, state } of members) if (state === "complete") complete.add(node);
    const others = members.filter(({ node }) => !complete.has(node));
    if (others.every(({ state }) => state === "silent")) return others;
  }
}
