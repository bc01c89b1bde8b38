/** `node stop`: asks the daemon to stop, and waits until it has ended. */

import { readFileSync } from "node:fs";
import { isOwnAddress } from "../../../base/loopback-address.ts";
import { parseAddress } from "../../../transport/address.ts";
import type { Answer } from "../../terminal/answer.ts";
import { realClock } from "../../../client/session/clock.ts";
import type { DaemonSession } from "../../../client/session/daemon-session.ts";
import { userErrorOf } from "../../../client/session/user-error.ts";
import { prepareStop } from "../../../client/cluster/safe-stop.ts";

const ofAnyDaemon = { evenIfRetired: true };

/** Resolves when the process has ended. On another machine, resolves when the daemon no longer answers. */
export async function stopNode(daemon: DaemonSession, safely = false, forRestart = false): Promise<Answer> {
  const { pid, name, nodeId } = await daemon.read((client, options) => client.cluster.nodeStatus(ofAnyDaemon, options));
  if (safely) await prepareStop(daemon, nodeId);
  const stopping = await daemon
    .once((client, options) => client.cluster.stopNode({ announced: safely, forRestart }, options))
    .catch(ignoreStopping);
  const answeredMs = realClock.now();
  const isLocal = isOwnAddress(parseAddress(daemon.address).host);
  await daemon.wait(async (client, options) => {
    const answers = await client.cluster
      .nodeStatus(ofAnyDaemon, options)
      .then((status) => status.pid === pid, ignoreStopping);
    if (answers === true || (isLocal && isAlive(pid))) return { done: false, state: `process ${pid} is stopping` };
    return { done: true, value: null };
  }, `node ${name} to end`);
  const leaseMs = stopping === false ? null : stopping.leaseMs;
  const leftMs = leaseMs === null ? null : Math.max(0, Math.round(leaseMs - (realClock.now() - answeredMs)));
  const { bound = [], frozen = [], killed = [] } = stopping || {};
  return {
    json: { nodeId, name, pid, stopped: true, leaseLeftMs: leftMs, frozen, killed, pinned: bound },
    text: () => `node ${name} stopped`,
    notes: [
      ...(leftMs === null ? [] : [leaseNote(leftMs, frozen, killed)]),
      ...(bound.length === 0 ? [] : [pinningNote(bound)]),
    ],
  };
}

/** The daemon renews the lease until it ends, so a little more time may be left. */
function leaseNote(leftMs: number, frozen: readonly string[], killed: readonly string[]): string {
  const fates = Object.entries({ frozen, killed }).flatMap(([fate, vms]) =>
    vms.length === 0 ? [] : `these are ${fate}: ${vms.join(", ")}`,
  );
  const seconds = Math.floor(leftMs / 1000);
  return `its VMs keep running for ${seconds} s: start the node within that time. Otherwise ${fates.join("; ") || "they are frozen or killed"}. Those that can fail over then start on other workers`;
}

function pinningNote(vms: readonly string[]): string {
  return `these VMs are pinned to it and keep running: ${vms.join(", ")}. \`blixard node end-vms\` ends them`;
}

/** Ignores the errors of a daemon that is stopping. */
function ignoreStopping(thrown: unknown): false {
  const code = userErrorOf(thrown)?.code;
  if (code === "OUTCOME_UNKNOWN" || code === "UNREACHABLE" || code === "TIMEOUT") return false;
  throw thrown;
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    // A zombie has ended, although its process id still exists.
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === "EPERM";
  }
}
