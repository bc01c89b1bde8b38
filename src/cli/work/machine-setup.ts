/** `init` and `join`: from a machine without a daemon to a member that runs VMs. Each step is skipped if it is done. */

import { UserError, withAdvice } from "../../base/errors.ts";
import { type Invitation, invitationIn } from "../../transport/invitation.ts";
import type { NodeStatusResponse, WorkerView } from "../../transport/messages.generated.ts";
import { clockProblem } from "../session/clock-difference.ts";
import { DaemonSession, defaultWaitMs } from "../session/daemon-session.ts";
import type { MachineSetup } from "../views/setup-view.ts";
import { webWarnings } from "../views/web-view.ts";
import { nodeNameOf, ownHostTowards, reachableHost } from "./machine-choices.ts";
import { type MachineDaemon, type WantedDaemon, ensureDaemon } from "./machine-daemon.ts";
import { changeWeb, settledWeb } from "./web-change.ts";

export interface SetupOptions extends Pick<WantedDaemon, "name" | "listen" | "dataDir" | "needsQemu" | "check"> {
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
        .once((asked, call) => asked.cluster.initialize({}, call), defaultWaitMs)
        .then(() => true, unlessDone));
    // A member of a larger cluster that is no worker is a witness.
    const worker = await ensureWorker(daemon, before, members.length <= 1);
    // Only with the first worker, so that a later run does not undo `cluster web --off`.
    if (wantsWeb && (isFounded || worker.isRegistered))
      await changeWeb(daemon, { isOn: true }).catch((error: unknown) =>
        options.notify(`warning: the web console was not switched on: ${withAdvice(error)}`),
      );
    return { entered: isFounded ? "founded" : null, ...worker };
  });
}

export async function joinMachine(token: string, isWitness: boolean, options: SetupOptions): Promise<MachineSetup> {
  const invitation = requireInvitation(token, options.name);
  const { name } = invitation;
  let seed: ReturnType<typeof reachableSeed> | undefined;
  const findSeed = () => (seed ??= reachableSeed(invitation));
  const defaults = { name, defaultName: name, defaultHost: async () => (await findSeed()).ownHost };
  return withDaemon({ ...options, ...defaults }, async (daemon, before) => {
    const members = before.groups[0]?.members ?? [];
    if (members.some(({ id }) => id === before.nodeId)) {
      if (!members.some(({ address }) => invitation.addresses.includes(address))) throw inOtherCluster(before);
      return { entered: null, ...(await ensureWorker(daemon, before, !isWitness)) };
    }
    const seedAddress = (await findSeed()).address;
    const { seedName, seedAheadMs } = await daemon.once(
      (asked, call) => asked.cluster.joinCluster({ seedAddress, token }, call),
      defaultWaitMs,
    );
    const problem = clockProblem(seedName, seedAheadMs);
    if (problem !== null) options.notify(`warning: ${problem}; correct the clock that is wrong`);
    return { entered: "joined", ...(await ensureWorker(daemon, before, !isWitness)) };
  });
}

function unlessDone(error: unknown): false {
  if (error instanceof UserError && error.code === "ALREADY_EXISTS") return false;
  throw error;
}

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
  throw new UserError("UNREACHABLE", `no member of the cluster can be reached at ${addresses.join(", ")}`, {
    next: "Open this TCP port between the machines. A cluster on loopback needs `blixard cluster readdress` first.",
  });
}

function inOtherCluster({ name, clusterId, dataDir }: NodeStatusResponse): UserError {
  return new UserError("ALREADY_EXISTS", `this machine is node ${name} of another cluster, ${clusterId}`, {
    next: `If you do not need that cluster, run \`blixard node stop\`, move ${dataDir} aside, and join again.`,
  });
}

type Steps = Pick<MachineSetup, "entered" | "worker" | "isRegistered">;

async function withDaemon(
  options: SetupOptions & Pick<WantedDaemon, "defaultName" | "defaultHost">,
  work: (daemon: DaemonSession, before: NodeStatusResponse) => Promise<Steps>,
): Promise<MachineSetup> {
  const { timeoutMs, notify } = options;
  const started: MachineDaemon = await ensureDaemon({ ...options, timeoutMs: timeoutMs ?? defaultWaitMs });
  for (const warning of started.warnings) notify(`warning: ${warning}`);
  const daemon = new DaemonSession({ address: started.at, timeoutMs: timeoutMs ?? null, notify: () => {} });
  const status = () => daemon.read((asked, call) => asked.cluster.nodeStatus({}, call));
  try {
    const steps = await work(daemon, await status());
    // The machine is set up, whatever happens to its console.
    const { servers } = await settledWeb(daemon).catch(() => ({ servers: [] }));
    const after = await status();
    const own = servers.filter(({ name }) => name === after.name);
    for (const warning of webWarnings({ servers: own })) notify(`warning: ${warning}`);
    return { ...started, ...steps, status: after };
  } finally {
    daemon.close();
  }
}

/** A worker that exists keeps its sizes and labels. */
async function ensureWorker(
  daemon: DaemonSession,
  { nodeId }: NodeStatusResponse,
  isWanted: boolean,
): Promise<{ readonly worker: WorkerView | null; readonly isRegistered: boolean }> {
  const { workers } = await daemon.read(
    (asked, call) => asked.worker.list({ read: { consistent: true } }, call),
    defaultWaitMs,
  );
  const known = workers.find((worker) => worker.nodeId === nodeId) ?? null;
  if (known !== null || !isWanted) return { worker: known, isRegistered: false };
  const { worker } = await daemon.write((asked, request, call) => asked.worker.register({ request }, call), {
    defaultMs: defaultWaitMs,
  });
  return { worker, isRegistered: true };
}
