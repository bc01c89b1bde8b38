/** Decides whether a drill may cut a machine's power. A disk that ignores flushes would lose votes and data. */

import { counted } from "../../base/counted.ts";
import { UserError } from "../../base/errors.ts";
import { machineIdentity } from "../../base/os/machine-identity.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { listVolumes } from "../vms/workload-list.ts";
import type { Worker } from "./validation-run.ts";

export interface MachineFacts {
  readonly name: string;
  /** The command runs on this machine, or talks to its daemon. */
  readonly hostsCommand: boolean;
  /** The Raft groups in which it votes, or is about to. */
  readonly votesIn: readonly string[];
  readonly cephDaemons: readonly string[];
  /** This field and the following ones exclude the drill's test guests. */
  readonly workloads: number;
  readonly snapshots: number;
  /** The VMs of which it has a disk, a replica or an older copy. */
  readonly disks: readonly string[];
}

/** Returns the refusal with all its reasons, or null. */
export function powerCutRefusal(facts: MachineFacts): UserError | null {
  const { name, hostsCommand, votesIn, cephDaemons, workloads, snapshots, disks } = facts;
  const drain = `Empty it with \`blixard worker drain ${name}\`.`;
  const reasons = [
    hostsCommand && ["this command depends on it", "Run the command on another member, against the daemon there."],
    votesIn.length > 0 && [
      `it votes in ${votesIn.join(", ")}`,
      "A machine does not vote if `blixard cluster voters` is set to the present number of voters before it joins; remove a voter with `blixard cluster remove`, and let it join again.",
    ],
    cephDaemons.length > 0 && [`it runs ${cephDaemons.join(", ")}`, "Move the daemons of Ceph to other machines."],
    workloads > 0 && [`it has ${counted(workloads, "workload")}`, drain],
    snapshots > 0 && [`it has ${counted(snapshots, "snapshot")}`, drain],
    disks.length > 0 && [
      `it has disks or copies of ${disks.slice(0, 5).join(", ")}${disks.length > 5 ? " and others" : ""}`,
      `A drain keeps older copies: \`blixard volume list\` shows them, and docs/how-to/validate.md explains the next step.`,
    ],
  ].filter((reason) => reason !== false);
  if (reasons.length === 0) return null;
  return new UserError("WRONG_STATE", `do not cut the power of ${name}: ${reasons.map(([why]) => why).join("; ")}`, {
    next: [...new Set(reasons.map(([, next]) => next))].join(" "),
  });
}

/** Throws the refusal, if there is one. `own` has the uuids of the test guests on the machine. */
export async function requireExpendable(
  daemon: DaemonSession,
  worker: Worker,
  own: readonly string[] = [],
): Promise<void> {
  const { nodeId } = worker;
  const probe = await daemon.read((client, options) => client.cluster.probeNode({ nodeId, withCeph: true }, options));
  const { groups } = await daemon.read((client, options) => client.cluster.nodeStatus({ nodeId }, options));
  const here = await daemon.read((client, options) => client.cluster.probeNode({}, options));
  const read = { consistent: true };
  const { workers } = await daemon.read((client, options) => client.worker.list({ read }, options));
  const { vms = 0, snapshotCount = 0 } = workers.find((one) => one.nodeId === nodeId) ?? {};
  const volumes = (await listVolumes(daemon, true)).volumes.filter((volume) => volume.nodeId === nodeId);
  const known = groups.filter(({ members }) =>
    members.some(({ id, role }) => id === nodeId && role.startsWith("voter")),
  );
  const refusal = powerCutRefusal({
    name: worker.name,
    hostsCommand: [machineIdentity(), here.machine].includes(probe.machine),
    votesIn: [...new Set([...known.map(({ group }) => group), ...(await decidedVotes(daemon, worker))])],
    cephDaemons: probe.cephDaemons,
    workloads: vms - own.length,
    snapshots: snapshotCount,
    disks: volumes.filter(({ uuid }) => !own.includes(uuid)).map(({ vm, uuid }) => vm || uuid),
  });
  if (refusal !== null) throw refusal;
}

/** Returns the groups in which the cluster has given the machine a vote. The machine need not answer. */
export async function decidedVotes(daemon: DaemonSession, { nodeId }: Worker): Promise<readonly string[]> {
  const { group, sharding } = await daemon.read((client, options) =>
    client.cluster.clusterStatus({ read: { consistent: true } }, options),
  );
  const shards = (sharding?.shards ?? []).filter(({ voterIds, leavingIds }) =>
    [...voterIds, ...leavingIds].includes(nodeId),
  );
  const isVoter = group?.members.some(({ id, role }) => id === nodeId && role.startsWith("voter")) === true;
  return [...(isVoter ? ["meta"] : []), ...shards.map((shard) => shard.group)];
}
