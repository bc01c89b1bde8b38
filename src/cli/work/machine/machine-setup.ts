/** `init` and `join`: from a machine without a daemon to a member that runs VMs. Each step is skipped if it is done. */

import { once } from "node:events";
import { createServer } from "node:net";
import { loopbackAddressOf } from "../../../base/os/loopback-name.ts";
import { parseAddress, parseDataAddress } from "../../../transport/address.ts";
import { UserError, withAdvice } from "../../../base/errors.ts";
import { titleOf } from "../../../base/workload-name.ts";
import type { StoredNode } from "../../../daemon/host/machine-check.ts";
import type { JoinRequest } from "../../../daemon/host/standing.ts";
import { fallBack, recover, succeeds } from "../../../base/os/expected-errors.ts";
import { type Invitation, invitationIn } from "../../../transport/access/invitation.ts";
import type { NodeStatusResponse, WorkerView } from "../../../transport/messages.generated.ts";
import { clockProblem } from "../../../client/logins/clock-difference.ts";
import { DaemonSession, defaultWaitMs } from "../../../client/session/daemon-session.ts";
import type { MachineSetup } from "../../views/cluster/setup-view.ts";
import { webWarnings } from "../../views/logins/web-view.ts";
import { broughtNotes, joinCluster } from "../../../client/cluster/cluster-join.ts";
import { setOwnDataAddress } from "../../../client/cluster/data-addresses.ts";
import { nodeNameOf, ownHostTowards, reachableHost } from "./machine-choices.ts";
import { type MachineDaemon, type WantedDaemon, ensureDaemon } from "./machine-daemon.ts";
import { changeWeb, settledWeb } from "../../../client/logins/web-change.ts";
import { commandSession } from "../../session/command-session.ts";

export interface SetupOptions extends Pick<WantedDaemon, "name" | "listen" | "dataDir" | "needsQemu" | "check"> {
  readonly dataAddress?: string | undefined;
  readonly timeoutMs: number | undefined;
  readonly notify: (line: string) => void;
}

export async function initMachine(options: SetupOptions, wantsWeb: boolean): Promise<MachineSetup> {
  const defaults = { defaultName: nodeNameOf(), defaultHost: () => reachableHost() };
  return withDaemon({ ...options, ...defaults }, async (daemon, before) => {
    const members = before.groups[0]?.members ?? [];
    // The founding continues if it was interrupted.
    const isFounded =
      members.length <= 1 &&
      (await daemon
        .once((client, call) => client.cluster.initialize({}, call), defaultWaitMs)
        .then(() => true, unlessDone));
    // Register a worker only in a cluster of one. In a larger one, a member that is not a worker is a witness.
    const worker = await ensureWorker(daemon, before, members.length <= 1);
    // Enable the web console only in the first setup, so that a later run does not undo `cluster web --off`.
    if (wantsWeb && (isFounded || worker.isRegistered))
      await changeWeb(daemon, { isOn: true }).catch((error: unknown) =>
        options.notify(`warning: the web console was not switched on: ${withAdvice(error)}`),
      );
    return { entered: isFounded ? "founded" : null, ...worker };
  });
}

export interface JoinChoices {
  readonly isWitness: boolean;
  readonly keepDisks: boolean;
}

export async function joinMachine(token: string, choices: JoinChoices, options: SetupOptions): Promise<MachineSetup> {
  const { isWitness, keepDisks } = choices;
  const invitation = requireInvitation(token, options.name);
  const { name } = invitation;
  const request = { seeds: invitation.addresses, token, keepDisks };
  let seed: ReturnType<typeof reachableSeed> | undefined;
  const findSeed = () => (seed ??= reachableSeed(invitation));
  const defaults = { name, defaultName: name, defaultHost: async () => (await findSeed()).ownHost };
  const prepare = (stored: StoredNode) => prepareDirectory(stored, request, options);
  return withDaemon({ ...options, ...defaults, prepare }, async (daemon, before) => {
    let { nodeId } = before;
    const isMember = await isMemberAlready(before, request, options);
    if (!isMember) {
      const joined = await joinCluster(daemon, { seedAddress: (await findSeed()).address, token, keepDisks });
      const problem = clockProblem(joined.seedName, joined.seedAheadMs);
      if (problem !== null) options.notify(`warning: ${problem}; correct the clock that is wrong`);
      nodeId = joined.nodeId;
    }
    const worker = await ensureWorker(daemon, { nodeId }, !isWitness);
    if (keepDisks) for (const note of await broughtNotes(daemon, nodeId)) options.notify(note);
    return { entered: isMember ? null : "joined", ...worker };
  });
}

/**
 * Sets the data of a former member aside, and returns whether it has done so. A former member must not start, because
 * several of them would form a second cluster.
 */
async function prepareDirectory(
  node: StoredNode,
  request: JoinRequest,
  { check, notify }: SetupOptions,
): Promise<boolean> {
  if (node.clusterId === "") return false;
  const standing = await check.standingOf(node, request);
  if (standing === "unknown") throw check.seedIsSilent(request.seeds);
  if (standing === "member") return false;
  notify(`node ${node.name} becomes a new node; its VMs are shut down if they still run`);
  for (const { name, how } of await check.setFormerNodeAside(node.dataDir)) notify(`${titleOf(name)} ended: ${how}`);
  return true;
}

async function isMemberAlready(
  status: NodeStatusResponse,
  request: JoinRequest,
  { check }: SetupOptions,
): Promise<boolean> {
  if (status.clusterId === "") return false;
  const { retired } = status;
  const cause = retired && new UserError("WRONG_STATE", retired.message, { next: retired.next });
  const node = { ...status, epoch: status.epoch || 1, retired: cause };
  const standing = await check.standingOf(node, request);
  const members = status.groups[0]?.members ?? [];
  // The members in an old token may be off, while the cluster works.
  if (standing === "unknown" && !members.some(({ address }) => request.seeds.includes(address)))
    throw check.seedIsSilent(request.seeds);
  return standing !== "former" && members.some(({ id }) => id === status.nodeId);
}

const unlessDone = recover(false as const, "ALREADY_EXISTS");

function requireInvitation(token: string, name: string | undefined): Invitation {
  const invitation = invitationIn(token);
  if (invitation === null)
    throw new UserError(
      "INVALID_ARGUMENT",
      "this token has no addresses: it is incomplete, or from a cluster below level 6",
      {
        next: "Copy all of it, or use `blixard node start` and `blixard cluster join SEED --token TOKEN`.",
      },
    );
  if (name !== undefined && name !== invitation.name)
    throw new UserError("INVALID_ARGUMENT", `the token is for a node named ${invitation.name}, not ${name}`, {
      next: `Leave out --id, or make a token with \`blixard cluster token ${name}\`.`,
    });
  return invitation;
}

async function reachableSeed({
  addresses,
}: Invitation): Promise<{ readonly address: string; readonly ownHost: string }> {
  for (const address of addresses) {
    const ownHost = await ownHostTowards(address);
    if (ownHost !== null) return { address, ownHost };
  }
  const hasNames = addresses.some((address) => parseAddress(address).family === "name");
  throw new UserError("UNREACHABLE", `no member of the cluster can be reached at ${addresses.join(", ")}`, {
    next: hasNames
      ? "On that member, `getent hosts NAME` must show its real address, not 127.0.1.1: correct /etc/hosts there, and restart its daemon. Otherwise open this TCP port between the machines."
      : "Open this TCP port between the machines. A cluster on loopback needs `blixard cluster readdress` first.",
  });
}

type Steps = Pick<MachineSetup, "entered" | "worker" | "isRegistered">;

async function withDaemon(
  options: SetupOptions & Pick<WantedDaemon, "defaultName" | "defaultHost" | "prepare">,
  work: (daemon: DaemonSession, before: NodeStatusResponse) => Promise<Steps>,
): Promise<MachineSetup> {
  const { timeoutMs, notify, dataAddress } = options;
  if (dataAddress !== undefined) await requireOwnAddress(dataAddress);
  const started: MachineDaemon = await ensureDaemon({ ...options, timeoutMs: timeoutMs ?? defaultWaitMs });
  for (const warning of started.warnings) notify(`warning: ${warning}`);
  const daemon = commandSession({ address: started.at, timeoutMs: timeoutMs ?? null, notify: () => {} });
  const status = () => daemon.read((client, call) => client.cluster.nodeStatus({ evenIfRetired: true }, call));
  try {
    const steps = await work(daemon, await status());
    const hasNewDataAddress = await setOwnDataAddress(daemon, dataAddress);
    // The setup has succeeded, so an error of the web console must not fail the command.
    const { servers } = await settledWeb(daemon).catch(fallBack({ servers: [] }, "UserError"));
    const after = await status();
    const own = servers.filter(({ name }) => name === after.name);
    for (const warning of webWarnings({ servers: own })) notify(`warning: ${warning}`);
    const runsVms = steps.worker?.drivers.includes("qemu") === true && after.dataDir !== "";
    for (const { reason, next } of runsVms ? await options.check.pcObstacles(after.dataDir) : [])
      notify(`warning: ${reason}. ${next}`);
    const isOnLoopback = (await loopbackAddressOf(parseAddress(after.address).host)) !== null;
    return { ...started, ...steps, status: after, isOnLoopback, hasNewDataAddress };
  } finally {
    daemon.close();
  }
}

async function requireOwnAddress(address: string): Promise<void> {
  const server = createServer().listen(0, parseDataAddress(address, 1).host);
  if (await succeeds(once(server, "listening"), "EADDRNOTAVAIL")) return void server.close();
  throw new UserError("INVALID_CONFIG", `this machine has no address ${address}; nothing was changed`, {
    next: "Give --data-address one of the addresses that `ip address` shows.",
  });
}

/** A worker that exists keeps its sizes and labels. */
async function ensureWorker(
  daemon: DaemonSession,
  { nodeId }: Pick<NodeStatusResponse, "nodeId">,
  isWanted: boolean,
): Promise<{ readonly worker: WorkerView | null; readonly isRegistered: boolean }> {
  const { workers } = await daemon.read(
    (client, call) => client.worker.list({ read: { consistent: true } }, call),
    defaultWaitMs,
  );
  const known = workers.find((worker) => worker.nodeId === nodeId) ?? null;
  if (known !== null || !isWanted) return { worker: known, isRegistered: false };
  const { worker } = await daemon.write((client, request, call) => client.worker.register({ request }, call), {
    defaultMs: defaultWaitMs,
  });
  return { worker, isRegistered: true };
}
