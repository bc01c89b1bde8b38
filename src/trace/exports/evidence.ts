/**
 * Exports of trace files: the merged lines in a hash chain (`record-chain.ts`). Nobody signs them. Anyone who received
 * the last hash through a separate channel can check that the file is the original. A cluster makes exports with more
 * content and a signature; see `audit/records.ts`.
 *
 *     {"prevHash":"…","hash":"…","kind":"head","body":{"form":"blixard-evidence-1","redacted":false,…}}
 *     {"prevHash":"…","hash":"…","kind":"line","body":{…a line of the trace…}}      for each line, in causal order
 *     {"prevHash":"…","hash":"…","kind":"end","body":{"lines":486}}
 */

import type { TraceLine } from "../event.ts";
import { ExportFile } from "./export-file.ts";
import { isSelected } from "../group-names.ts";
import { NodeOrder } from "../reading/node-order.ts";
import { type ChainReader, ChainWriter } from "./record-chain.ts";
import { redaction } from "./redaction.ts";
import { lineProblem } from "../schema.ts";

export const tracesForm = "blixard-evidence-1";

export interface TracesHead {
  readonly form: typeof tracesForm;
  readonly redacted: boolean;
  readonly group: string | null;
}

export interface EvidenceOptions {
  readonly group?: string | undefined;
  readonly redact: boolean;
}

export interface Evidence {
  readonly lines: number;
  /** The last hash, which covers the whole file. */
  readonly hash: string;
  readonly redacted: boolean;
}

/** Writes the merged `lines` to a new file. After an error, the file does not exist. */
export function writeEvidence(
  path: string,
  lines: Iterable<{ readonly line: TraceLine }>,
  { group, redact }: EvidenceOptions,
): Evidence {
  const rename = redact ? redaction() : (line: TraceLine): TraceLine => line;
  const chain = new ChainWriter();
  const file = new ExportFile(path);
  let count = 0;
  try {
    // Omit `redacted: false`, so that the same traces give the same hash as in former releases.
    file.write(chain.add("head", { form: tracesForm, ...(redact && { redacted: true }), group: group ?? null }));
    for (const { line } of lines) {
      if (line.event !== "Header" && !isSelected(line.group, group)) continue;
      file.write(chain.add("line", rename(line)));
      count++;
    }
    file.write(chain.add("end", { lines: count }));
    file.finish();
  } finally {
    file.close();
  }
  return { lines: count, hash: chain.hash, redacted: redact };
}

/**
 * Reads the records after the head, and returns the number of lines. Checks each line against the schema, the order of
 * each node's lines, and their number.
 */
export function readEvidenceLines(chain: ChainReader, head: TracesHead, onLine: (line: TraceLine) => void): number {
  const orders = new Map<string, NodeOrder>();
  for (let lines = 0; ; lines++) {
    const { kind, body } = chain.next(["line", "end"]);
    if (kind === "end") {
      const told = (body as { readonly lines?: unknown } | null)?.lines;
      if (told !== lines) throw chain.fault(`it tells of ${JSON.stringify(told)} lines, and ${lines} are there`);
      return lines;
    }
    const problem = lineProblem(body);
    if (problem !== null) throw chain.fault(problem);
    const line = body as TraceLine;
    // If the file contains only one group, the sequence numbers have gaps.
    if (head.group === null) {
      let order = orders.get(line.node);
      if (order === undefined) orders.set(line.node, (order = new NodeOrder(line.node)));
      order.check(line, chain.file.path, chain.file.number, line.event === "Header");
    }
    onLine(line);
  }
}
