/**
 * The daemon of a stale node (`host/retirement.ts`). It has no Raft replica and no worker, so it cannot vote, write or
 * start a VM. It answers every request with the cause, until `join --keep-disks` replaces it.
 */

import { exitStatus, withAdvice } from "../base/errors.ts";
import type { FencedStorage, Retirement } from "../log-store/storage.ts";
import { formatAddress, parseAddress } from "../transport/address.ts";
import { refusingHandlers } from "../transport/serving/refusing-handlers.ts";
import type { ServiceHandlers } from "../transport/service.ts";
import { build } from "./host/build.ts";
import type { DaemonConfig } from "./host/config.ts";
import { openKeys, openServer } from "./host/connections.ts";
import { endLeasedVms, endLocalVms } from "./host/end-vms.ts";
import type { Log } from "./host/log.ts";
import { type OwnDirectory, readRecoveryState } from "./host/offline.ts";
import { retirementError } from "./host/retirement.ts";
import { seedIsSilent, standingOf } from "./host/standing.ts";
import { storedSecurity } from "./host/stored-security.ts";
import type { Daemon, Ended } from "./running-daemon.ts";

/** Time for the last response. */
const openCallsMs = 300;

export async function startRetired(
  config: DaemonConfig,
  log: Log,
  storage: FencedStorage,
  retired: Retirement,
): Promise<Daemon> {
  const own = await readRecoveryState(config.dataDir, storage);
  const { identity, recoverable } = own;
  const error = retirementError(identity, retired);
  log.error(withAdvice(error));
  // A duplicate must not kill VMs: the pids in its copied directory may belong to the original node.
  if (retired.cause !== "duplicate")
    for (const { name } of await endLeasedVms(config.dataDir)) log.warn("a VM was ended; its disk stays", { vm: name });

  const keys = await openKeys(config.dataDir, identity.nodeId);
  const { promise: ending, resolve: end } = endingOf();
  const handlers = refusingHandlers(
    error,
    ownHandlers(own, retired, () => address, end),
  );
  const security = storedSecurity(identity.clusterId ?? "", keys, recoverable.state);
  const server = await openServer(config, { node: identity.name, security, handlers });
  let address = "";
  try {
    const bound = await server.bind(listenOf(config, own));
    address = config.advertise ?? bound;
    await server
      .bindSocket(bound)
      .catch((error: unknown) => log.warn("there is no Unix socket for administrators", { error: String(error) }));
  } catch (thrown) {
    await server.close(0);
    throw thrown;
  }
  const stopped = ending.then(async (ended) => {
    await server.close(openCallsMs);
    await storage.close();
    return ended;
  });
  return {
    address,
    nodeId: identity.nodeId,
    stopped,
    async stop(isMachineStopping = false) {
      if (isMachineStopping && retired.cause !== "duplicate")
        await endLocalVms(config.dataDir, { graceMs: config.stopGraceMs, force: false });
      end({ reason: "stopped", exit: exitStatus.ok });
      await stopped;
    },
    reload: () => Promise.resolve(),
  };
}

function endingOf(): { readonly promise: Promise<Ended>; readonly resolve: (ended: Ended) => void } {
  let resolve: (ended: Ended) => void = () => {};
  const promise = new Promise<Ended>((done) => (resolve = done));
  return { promise, resolve };
}

/** With port 0, the other members look for this node at its recorded port. */
function listenOf({ listen }: DaemonConfig, { nodeId, recoverable }: OwnDirectory): string {
  const asked = parseAddress(listen, 0);
  const recorded = recoverable.members.find(({ id }) => id === nodeId)?.address;
  return asked.port === 0 && recorded !== undefined
    ? formatAddress({ ...asked, port: parseAddress(recorded).port })
    : listen;
}

function ownHandlers(
  { dataDir, identity }: OwnDirectory,
  retirement: Retirement,
  address: () => string,
  end: (ended: Ended) => void,
): Partial<ServiceHandlers["cluster"]> {
  const error = retirementError(identity, retirement);
  const { nodeId, name, incarnation, epoch = 1 } = identity;
  const node = { nodeId, name, clusterId: identity.clusterId ?? "", epoch };
  return {
    identify: async () => ({ ...node, address: address(), timeMs: Date.now(), isRetired: true }),
    async nodeStatus({ evenIfRetired }) {
      if (!evenIfRetired) throw error;
      const retired = { cause: retirement.cause, message: error.message, next: error.place.next ?? "" };
      return { ...node, ...build, address: address(), incarnation, pid: process.pid, dataDir, retired };
    },
    async stopNode() {
      end({ reason: "asked to stop", exit: exitStatus.ok });
      return {};
    },
    async joinCluster({ seedAddress, token, keepDisks }) {
      const joining = { ...node, dataDir, retired: error };
      if ((await standingOf(joining, { seeds: [seedAddress], token, keepDisks })) !== "former")
        throw seedIsSilent([seedAddress]);
      end({ reason: "it joins as a new node", exit: exitStatus.ok, next: "renew" });
      return { nodeId, restarts: true };
    },
  };
}
