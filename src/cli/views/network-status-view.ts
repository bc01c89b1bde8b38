/** The answer of `network status`. */

import { exitStatus } from "../../base/errors.ts";
import type { NetworkFinding, NetworkStatusResponse, NetworkWorker } from "../../transport/messages.generated.ts";
import type { Answer } from "../terminal/answer.ts";
import { printable } from "../../client/values/printable.ts";
import { type Column, renderTable } from "./table.ts";
import { isNote } from "../../client/networks/network-text.ts";

const shownLimit = 20;

const columns: readonly Column<NetworkWorker>[] = [
  { heading: "WORKER", cell: ({ name }) => name },
  { heading: "MACHINE", cell: ({ host }) => host },
  { heading: "ADDRESS", cell: ({ address }) => address },
  { heading: "VMS", cell: ({ vms }) => vms, right: true },
  { heading: "PID", cell: ({ pid }) => pid || null, right: true },
];

export function networkStatusAnswer(
  name: string,
  { workers, findings }: NetworkStatusResponse,
): { readonly answer: Answer; readonly exit: number } {
  const problems = findings.filter((found) => !isNote(found));
  const verdict = workers.length === 0 ? `network ${name} has no running VM` : `network ${name} works`;
  const answer: Answer = {
    json: {
      name,
      isHealthy: problems.length === 0,
      workers: workers.map(({ name, host, address, vms, pid }) => ({ name, host, address, vms, pid: pid || null })),
      findings: findings.map((found) => ({ ...found, peer: found.peer || null, port: found.port || null })),
    },
    notes: linesOf(findings.filter(isNote)),
    text(paint) {
      const table = workers.length === 0 ? [] : [renderTable(columns, workers, paint), ""];
      return [...table, ...(problems.length === 0 ? [verdict] : linesOf(problems))].join("\n");
    },
  };
  return { answer, exit: problems.length === 0 ? exitStatus.ok : exitStatus.failed };
}

function linesOf(findings: readonly NetworkFinding[]): readonly string[] {
  const lines = findings.slice(0, shownLimit).map(({ text, next }) => printable(`${text}. ${next}`));
  const more = findings.length - lines.length;
  return more > 0 ? [...lines, `${more} more; --json names all`] : lines;
}
