/** Reports the addresses of this machine to the cluster, and says what its guests may reach (`guest-access.ts`). */

import { networkInterfaces } from "node:os";

import { ipText, isLocalOnly, parseIp } from "../../../base/ip-address.ts";
import { isLoopback } from "../../../base/loopback-address.ts";
import { ownCommitMs } from "../../../base/time-limits.ts";
import { guestWallLevel, levelOf } from "../../../core/state-machine/model/level.ts";
import { mostNodeAddresses, type WallPlan } from "../../../core/state-machine/model/networks/guest-access.ts";
import { ignore, logUnexpected } from "../../../base/os/expected-errors.ts";
import { parseAddress } from "../../../transport/address.ts";
import { TunnelShield } from "../../../drivers/network/tunnel-shield.ts";
import { bridgesHere } from "../../../drivers/qemu/network/tap.ts";
import { type WalledNode, wallPlan } from "../../../core/worker/node-wall.ts";
import type { Ports } from "../../host/daemon-ports.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";

export interface GuestWallOptions extends Ports<"self" | "state" | "requests" | "clock" | "wallClock"> {
  readonly addresses: {
    members(): readonly { readonly id: string; readonly name: string; readonly address: string }[];
  };
  /** See `NodeAddressRecord`. */
  readonly takenPorts: () => readonly string[];
}

const checkMs = 5_000;

/** Leaves out host names, and addresses that mean another machine on each link. */
function reachable(hosts: readonly string[]): readonly string[] {
  const parsed = hosts.flatMap((host) => (isLoopback(host) ? [] : (parseIp(host) ?? [])));
  return [...new Set(parsed.filter((address) => !isLocalOnly(address)).map(ipText))].sort();
}

function addressesHere(): readonly string[] {
  const hosts = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));
  return reachable(hosts).slice(0, mostNodeAddresses);
}

export class GuestWall {
  readonly #options: GuestWallOptions;
  readonly #shield = new TunnelShield();
  #checkAtMs = 0;

  constructor(options: GuestWallOptions) {
    this.#options = options;
  }

  /** Null below `guestWallLevel`, where a former release may take the guests over. */
  plan(): WallPlan | null {
    const { state, wallClock } = this.#options;
    return levelOf(state()) < guestWallLevel ? null : wallPlan(state(), this.#nodes(), wallClock());
  }

  /** Must be called periodically. */
  maintain(): void {
    const { state, clock } = this.#options;
    if (clock() < this.#checkAtMs || levelOf(state()) < guestWallLevel) return;
    this.#checkAtMs = Infinity;
    // Without a leader, the next check reports again.
    const work = [this.#report().catch(ignore("UserError")), this.#shieldTunnels()];
    void Promise.all(work.map((one) => one.catch(logUnexpected))).then(() => (this.#checkAtMs = clock() + checkMs));
  }

  #nodes(): readonly WalledNode[] {
    const { state, self, addresses } = this.#options;
    return addresses.members().map(({ id, name, address }) => {
      const reported = id === self ? addressesHere() : (state().nodeAddresses.get(id)?.addresses ?? []);
      const data = state().dataAddresses.get(id);
      const onData = reachable(data === undefined ? [] : [parseAddress(data.address).host]);
      const all = reachable([parseAddress(address).host, ...reported, ...onData]);
      return { id, name, addresses: all, dataHost: onData[0] };
    });
  }

  async #report(): Promise<void> {
    const { state, self: node, requests } = this.#options;
    const own = this.#options.addresses.members().find(({ id }) => id === node);
    if (own === undefined || isLoopback(parseAddress(own.address).host)) return;
    const addresses = addressesHere();
    const takenPorts = this.#options.takenPorts().slice(0, mostNodeAddresses);
    const record = { addresses, ...(takenPorts.length > 0 && { takenPorts }) };
    if (addresses.length === 0 || JSON.stringify(state().nodeAddresses.get(node)) === JSON.stringify(record)) return;
    await requests.execute(oneTimeEnvelope({ kind: "node-addresses", node, ...record }), ownCommitMs);
  }

  async #shieldTunnels(): Promise<void> {
    const { networks, workers } = this.#options.state();
    const hasTunnels = networks.keys().some((name) => networks.get(name)?.bridge === undefined);
    const isNeeded = hasTunnels && workers.has(this.#options.self) && (await bridgesHere()).length > 0;
    await this.#shield.keep(isNeeded ? [...new Set(this.#nodes().flatMap(({ addresses }) => addresses))] : []);
  }
}
