/**
 * Reads from QEMU where the writes of a guest go. QEMU derives the file name of a node from the nodes below it: a path
 * if that says all, and otherwise `json:` with their options. So one answer has the graph that the guest really uses.
 */

import { parseObject } from "../../../base/json.ts";
import type { LinkObservation } from "../../../core/state-machine/model/vms/observation.ts";
import type { RunDir } from "../../driver.ts";
import { volumeName } from "../../run-directory.ts";
import { volumeNode } from "../qemu-arguments.ts";
import type { Qmp } from "../qmp-commands.ts";

type LinkGraph = Pick<LinkObservation, "files" | "threshold" | "since">;

interface NodeOptions {
  readonly driver?: string;
  readonly filename?: string;
  readonly export?: string;
  readonly file?: NodeOptions;
  readonly children?: readonly NodeOptions[];
  readonly "vote-threshold"?: number | string;
}

const optionsPrefix = "json:";

export async function readLinkGraph(dir: RunDir, qmp: Qmp): Promise<LinkGraph> {
  type Node = { readonly "node-name": string; readonly file: string };
  const all = await qmp.must<readonly Node[]>("query-named-block-nodes", { flat: true });
  return linkGraphOf(all.find((node) => node["node-name"] === volumeNode)?.file ?? "", volumeName(dir));
}

/** `name` is the file name of the top node, and `ownName` that of the volume. */
export function linkGraphOf(name: string, ownName: string): LinkGraph {
  const top: NodeOptions | undefined = name.startsWith(optionsPrefix)
    ? parseObject(name.slice(optionsPrefix.length))
    : { file: { driver: "file", filename: name } };
  const below = top?.file ?? {};
  const isQuorum = below.driver === "quorum";
  const children = isQuorum ? (below.children ?? []) : [below];
  // The name of an export begins with the row of its replica (`copy-keeper.ts`).
  const since = Number(/^\d+(?=-)/.exec(children.find(({ driver }) => driver === "nbd")?.export ?? "")?.[0]);
  return {
    files: children.map(({ driver, filename }) => {
      if (driver === "nbd") return "replica";
      return driver === "file" && filename === ownName ? "own" : "other";
    }),
    threshold: isQuorum ? Number(below["vote-threshold"]) || 0 : 1,
    ...(since > 0 && { since }),
  };
}
