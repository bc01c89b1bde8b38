/** Compares a node that belongs to a cluster with the cluster that has made a join token. */

import { UserError } from "../../base/errors.ts";
import { flag, sentences, withFlags } from "../../base/flagged-text.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { insecure } from "../../transport/access/credentials.ts";
import { pinOf } from "../../transport/access/invitation.ts";
import type { IdentifyResponse } from "../../transport/messages.generated.ts";
import type { Security } from "../../transport/access/security.ts";
import { temporaryKeys } from "../../transport/tls/node-keys.ts";
import { foreignError, securityByPin } from "../../transport/tls/pin.ts";
import { dial } from "./connections.ts";

export interface JoiningNode {
  readonly nodeId: string;
  readonly name: string;
  readonly dataDir: string;
  readonly clusterId: string;
  readonly epoch: number;
  /** Why the node takes no part in its cluster, if it knows that. */
  readonly retired: UserError | null;
}

export interface JoinRequest {
  readonly seeds: readonly string[];
  readonly token: string;
  readonly keepDisks: boolean;
}

/** `former`: the node may be set aside, and join anew. `unknown`: no seed answers. */
export type Standing = "member" | "former" | "unknown";

interface Seed extends IdentifyResponse {
  readonly at: string;
  /** The seed has proved that it belongs to the token's cluster. */
  readonly isGenuine: boolean;
}

const answerMs = 10_000;

/** Throws unless the node is a member of this cluster and epoch, or may rejoin with its disks. Changes nothing. */
export async function standingOf(node: JoiningNode, { seeds, token, keepDisks }: JoinRequest): Promise<Standing> {
  const seed = await askSeeds(node, seeds, pinOf(token));
  if (seed === null) return "unknown";
  if (seed.clusterId !== node.clusterId) throw inOtherCluster(node);
  const epoch = seed.epoch || 1;
  if (epoch < node.epoch) throw fromFormerEpoch(node, seed);
  if (epoch === node.epoch && seed.removedIndex === 0) {
    if (node.retired !== null) throw node.retired;
    return "member";
  }
  if (!keepDisks) throw isFormer(node, seed);
  if (!seed.isGenuine) throw foreignError(seed.at);
  return "former";
}

async function askSeeds(node: JoiningNode, seeds: readonly string[], pin: string | null): Promise<Seed | null> {
  // The request is not secret, so fall back to any certificate: the token's pin may predate the current authority.
  const byPin = pin === null ? insecure : securityByPin(temporaryKeys(), pin);
  const anybody = { ...byPin, identifyCertificate: () => ({ kind: "node", id: "" }) as const };
  const ask = async (at: string, security: Security): Promise<Seed> => {
    const client = dial(at, answerMs, security);
    const answer = await client.cluster.identify({ nodeId: node.nodeId }).finally(() => client.close());
    if (answer.clusterId === "" || answer.isRetired || answer.nodeId === node.nodeId)
      throw new Error("it cannot serve as a seed");
    return { ...answer, at, isGenuine: security === byPin };
  };
  const first = (security: Security) =>
    Promise.any(seeds.map((at) => ask(at, security))).catch(fallBack(null, "AggregateError"));
  return (await first(byPin)) ?? (pin === null ? null : first(anybody));
}

function inOtherCluster({ name, clusterId, dataDir }: JoiningNode): UserError {
  return new UserError("ALREADY_EXISTS", `this machine is node ${name} of another cluster, ${clusterId}`, {
    next: sentences(
      withFlags`If you do not need that cluster, run \`blixard node stop\`, and join with another ${flag("data-dir")}.`,
      `Keep ${dataDir}: \`vms\` in it has the disks of that cluster's VMs.`,
    ),
  });
}

function fromFormerEpoch({ name, epoch }: JoiningNode, seed: Seed): UserError {
  const message = `the token is from ${seed.name} in epoch ${seed.epoch || 1}, which a recovery has given up; ${name} is in epoch ${epoch}`;
  return new UserError("WRONG_EPOCH", message, {
    next: `Nothing is wrong with this machine. Make a token here, and run \`blixard join TOKEN --keep-disks\` on ${seed.name}.`,
  });
}

function isFormer({ nodeId, name, epoch, dataDir }: JoiningNode, seed: Seed): UserError {
  const details = {
    node: nodeId,
    next: sentences(
      withFlags`Repeat the command with ${flag("keep-disks")}.`,
      `The machine then joins as a new node, with the disks in ${dataDir}.`,
    ),
  };
  if ((seed.epoch || 1) === epoch)
    return new UserError("REMOVED", `this machine was node ${name}, which the cluster has removed`, details);
  const message = `this machine is node ${name} of epoch ${epoch}, but the cluster was recovered, and is in epoch ${seed.epoch}`;
  return new UserError("WRONG_EPOCH", message, details);
}

export function seedIsSilent(seeds: readonly string[]): UserError {
  const message = `no member answers at ${seeds.join(", ")}, so it is not known whether this node is of their cluster and epoch`;
  return new UserError("UNREACHABLE", message, {
    next: "Nothing was changed. Start one of these members, or make a token on another. To start this node as it is, run `systemctl start blixard` or `blixard node start`.",
  });
}
