/** Turns crashes in complete traces into power cuts, which take the last lines before a restart. */

import { appendFileSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { TraceLine } from "../../../../src/trace/event.ts";
import { traceFileName } from "../../../../src/trace/trace-file-name.ts";

/** Steps without a sender that follow a message nevertheless. */
const afterMessages = new Set(["ReadIndex", "ServeRead", "ClientRequest", "InstallSnapshot", "Removed"]);

/**
 * Returns the lines as the nodes would have written them. `lostOf` says how many lines an incarnation loses, if another
 * one follows. That one uses their numbers and clocks again, so the clocks of the nodes that hear from it change, too.
 * The result also has the lost lines for which `isCopied` is true, as a copy of the trace would.
 */
export function withLostEnds(
  all: readonly TraceLine[],
  lostOf: (own: readonly TraceLine[]) => number,
  isCopied: (lost: TraceLine) => boolean = () => false,
): TraceLine[] {
  const ordered = all.toSorted((a, b) => a.clock - b.clock);
  const incarnations = new Map<string, TraceLine[]>();
  for (const line of ordered) {
    const key = `${line.node} ${line.incarnation}`;
    if (!incarnations.has(key)) incarnations.set(key, []);
    incarnations.get(key)!.push(line);
  }
  const lost = new Set(
    [...incarnations.values()].flatMap((own) => {
      const { node, incarnation } = own[0]!;
      const isFollowed = ordered.some((line) => line.node === node && line.incarnation > incarnation);
      return isFollowed ? own.slice(Math.max(1, own.length - lostOf(own))) : [];
    }),
  );
  const lastLines = new Set([...incarnations.values()].map((own) => own.at(-1)));
  const terms = new Map<string, number>();
  const latest = new Map<string, { readonly original: TraceLine; readonly clock: number }>();
  const kept = new Map<string, TraceLine>();
  return ordered.flatMap((line) => {
    const { node } = line;
    const previous = latest.get(node);
    const isRestart = previous?.original.incarnation !== line.incarnation;
    const hasHeard = afterMessages.has(line.event) || line.clock > (previous?.original.clock ?? 0) + 1;
    if ("term" in line) terms.set(node, line.term);
    // A node that has died in an earlier term may be far ahead with its clock.
    const isGone = (other: string): boolean =>
      lastLines.has(latest.get(other)?.original) && (terms.get(other) ?? 0) < (terms.get(node) ?? 0);
    const others = hasHeard && !isRestart ? [...latest.keys()].filter((other) => !isGone(other)) : [];
    const senders = "from" in line ? [line.from] : others;
    const own = (isRestart ? kept.get(node) : previous)?.clock ?? 0;
    const clock = 1 + Math.max(own, ...senders.map((sender) => latest.get(sender)?.clock ?? 0));
    latest.set(node, { original: line, clock });
    if (lost.has(line)) return isCopied(line) ? { ...line, clock } : [];
    kept.set(node, { ...line, seq: (kept.get(node)?.seq ?? 0) + 1, clock });
    return kept.get(node)!;
  });
}

/** Lets the first header of each later incarnation say whether the machine has rebooted before it. */
export function withBoots(lines: readonly TraceLine[], hasRebooted: boolean): TraceLine[] {
  const bootOf = (incarnation: number): string => `boot-${hasRebooted ? incarnation : 1}`;
  const incarnations = new Map<string, number>();
  return lines.map((line) => {
    if (line.event !== "Header") return line;
    const former = incarnations.get(line.node) ?? line.incarnation;
    incarnations.set(line.node, line.incarnation);
    const header = { ...line, bootId: bootOf(line.incarnation) };
    return former === line.incarnation ? header : { ...header, formerBootId: bootOf(former) };
  });
}

/** Writes the lines as daemons do, with a directory for each node. Returns the files of each node, by its name. */
export function writeRun(directory: string, lines: readonly TraceLine[]): ReadonlyMap<string, readonly string[]> {
  rmSync(directory, { recursive: true, force: true });
  const names = new Map(lines.flatMap((line) => (line.event === "Header" ? [[line.node, line.name] as const] : [])));
  const files = new Map<string, string[]>();
  for (const [node, name] of names) {
    const own = lines.filter((line) => line.node === node);
    const headers = own.filter(({ event }) => event === "Header");
    mkdirSync(join(directory, node), { recursive: true });
    const paths = headers.map(({ incarnation }, at) => {
      const part = headers.slice(0, at + 1).filter((header) => header.incarnation === incarnation).length;
      const path = join(directory, node, traceFileName({ incarnation, part }));
      const content = own.slice(
        own.indexOf(headers[at]!),
        own.includes(headers[at + 1]!) ? own.indexOf(headers[at + 1]!) : undefined,
      );
      appendFileSync(path, content.map((line) => `${JSON.stringify(line)}\n`).join(""));
      return path;
    });
    files.set(name, paths);
  }
  return files;
}
