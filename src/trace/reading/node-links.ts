/** Reads from the trace of a node what connects it with a cluster. */

import type { TraceLine } from "../event.ts";
import { TraceFault } from "../fault.ts";
import { LineFile } from "./line-file.ts";
import { configuredIn, namedIn } from "./named-nodes.ts";
import { parseLine } from "./parse-line.ts";
import type { PlacedLine } from "./reader.ts";
import { readHeader, type TraceFile } from "./trace-files.ts";

export interface LinkedNode {
  readonly node: string;
  readonly name: string;
  /** The oldest first. */
  readonly files: readonly TraceFile[];
  /** The first id of a cluster in its headers, or `""`. A node knows it only from its first restart as a member on. */
  readonly cluster: string;
  /** Its first step as a member. Undefined if the node has joined no cluster. */
  readonly firstLink: PlacedLine | undefined;
}

/** Reads only the beginnings of the traces. `unreadable` are the files without a valid header. */
export function linkedNodes(paths: readonly string[]): {
  readonly nodes: readonly LinkedNode[];
  readonly unreadable: readonly string[];
} {
  const byNode = new Map<string, TraceFile[]>();
  const unreadable: string[] = [];
  for (const path of paths) {
    try {
      const header = readHeader(path, false, () => {});
      if (header !== undefined) byNode.set(header.node, [...(byNode.get(header.node) ?? []), { path, header }]);
    } catch (error) {
      if (!(error instanceof TraceFault)) throw error;
      unreadable.push(path);
    }
  }
  return { nodes: [...byNode].map(([node, files]) => linkedNode(node, files)), unreadable };
}

function linkedNode(node: string, found: readonly TraceFile[]): LinkedNode {
  const files = found.toSorted((a, b) => a.header.seq - b.header.seq);
  const cluster = files.find(({ header }) => header.cluster !== "")?.header.cluster ?? "";
  const [firstLink] = linkingLines(files);
  return { node, name: files[0]?.header.name ?? node, files, cluster, firstLink };
}

/** Returns each node that the trace names, with the first line that does. Reads the whole trace. */
export function allLinks({ files }: LinkedNode): ReadonlyMap<string, PlacedLine> {
  const links = new Map<string, PlacedLine>();
  for (const placed of linkingLines(files))
    for (const node of linksIn(placed.line)) if (!links.has(node)) links.set(node, placed);
  return links;
}

/** Returns the members of its cluster that a line names. A recovery begins a cluster of one node. */
export function linksIn(line: TraceLine): readonly string[] {
  return line.event === "Recover" ? [line.node] : [...namedIn(line), ...configuredIn(line)];
}

function* linkingLines(files: readonly TraceFile[]): Generator<PlacedLine, void, undefined> {
  for (const { path } of files) {
    let lines: LineFile | undefined;
    try {
      lines = new LineFile(path);
      for (let text = lines.next(); text !== undefined; text = lines.next()) {
        const line = parseLine(text, path, lines.number, true);
        if (linksIn(line).length > 0) yield { line, file: path, number: lines.number };
      }
    } catch (error) {
      // The check of the run reports a file that is damaged, or was removed meanwhile.
      if (!(error instanceof TraceFault) && (error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    } finally {
      lines?.close();
    }
  }
}
