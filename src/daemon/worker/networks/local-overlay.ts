/**
 * Keeps the record of this worker up to date: whether it can take part in networks and at which address, and which
 * addresses it has on its bridges.
 */

import { randomUUID } from "node:crypto";
import { lookup } from "node:dns/promises";
import { briefMs } from "../../../base/time-limits.ts";
import { ownAddresses } from "../../../base/loopback-address.ts";
import {
  bridgeAddressLimit,
  isSameBridgeAddresses,
  isSameOverlay,
} from "../../../core/state-machine/model/networks/network-record.ts";
import { GrowingPauses } from "../../../base/backoff.ts";
import type { BridgeAddress, NodeId, WorkerOverlay } from "../../../core/state-machine/model/records.ts";
import { OwnSession } from "../../../core/loops/own-session.ts";
import { fallBack, logUnexpected } from "../../../base/os/expected-errors.ts";
import { parseAddress } from "../../../transport/address.ts";
import type { Ports } from "../../host/daemon-ports.ts";
import { promiseOf } from "../../host/task-promise.ts";
import type { Encryption } from "./encryption.ts";

export interface LocalOverlayOptions extends Ports<"self" | "state" | "requests" | "clock" | "log"> {
  readonly addressOf: (node: NodeId) => string | null;
  /** Returns what this machine lacks for networks, or null. */
  readonly obstacle: () => Promise<string | null>;
  readonly bridgeAddresses: () => Promise<readonly BridgeAddress[]>;
  readonly encryption: Pick<Encryption, "obstacle">;
}

/** Time between two comparisons of the record with this machine. */
const pauseMs = 10_000;

export class LocalOverlay {
  readonly #options: LocalOverlayOptions;
  readonly #session: OwnSession;
  readonly #refusals = new GrowingPauses(2 * pauseMs, 60 * pauseMs);
  #notBeforeMs = 0;

  constructor(options: LocalOverlayOptions) {
    this.#options = options;
    this.#session = new OwnSession(options.requests, randomUUID());
  }

  /** Returns the record for a registration; undefined if this node is not a member yet. */
  async describe(): Promise<WorkerOverlay | undefined> {
    const { state, self, addressOf, obstacle } = this.#options;
    const own = addressOf(self);
    if (own === null) return undefined;
    if (this.#isSecond()) return { problem: "another worker on its machine does" };
    const problem = await obstacle();
    if (problem !== null) return { problem };
    const { host } = parseAddress(own);
    const found = (await lookup(host, { all: true }).catch(fallBack([], "ENOTFOUND", "EAI_AGAIN"))).map(
      ({ address }) => address,
    );
    // Skip loopback, to which Debian maps the host name. If DNS fails, keep the old address, so guests stay connected.
    const former = state().workers.get(self)?.overlay?.address;
    const usable = found.filter((address) => address === host || !/^127\.|^::1$/.test(address));
    const address = usable.length === 0 || usable.some((one) => one === former) ? former : usable[0];
    if (address === undefined) return { problem: `its name ${host} has no address outside of loopback` };
    const noEncryption = await this.#options.encryption.obstacle(address);
    return noEncryption === null ? { address } : { address, noEncryption };
  }

  /** Must be called periodically. The record is missing after an upgrade, and wrong after a change of the machine. */
  maintain(): void {
    if (this.#options.clock() >= this.#notBeforeMs) void this.correct();
  }

  /** Corrects the record now. Two workers of a machine that have registered at the same time did not see each other. */
  async correct(): Promise<void> {
    const { state, self, clock, log } = this.#options;
    if (state().workers.get(self)?.drivers.includes("qemu") !== true) return;
    this.#notBeforeMs = Infinity;
    await this.#report().catch((error: unknown) =>
      log.debug("the part of this worker in networks is not recorded yet", { error: String(error) }),
    );
    this.#notBeforeMs = clock() + pauseMs;
  }

  /** Returns whether an earlier worker on this machine already uses networks. A kernel has each VXLAN id only once. */
  #isSecond(): boolean {
    const { state, self, addressOf } = this.#options;
    const { workers } = state();
    const own = workers.get(self);
    const since = own?.overlay?.address === undefined ? Infinity : own.registeredIndex;
    const isOwn = ownAddresses();
    return workers.keys().some((node) => {
      const { overlay, registeredIndex = Infinity } = workers.get(node) ?? {};
      const isHere = overlay?.address !== undefined && registeredIndex < since && isOwn(overlay.address);
      // After a restore, the workers of the former cluster still have their records.
      return isHere && node !== self && addressOf(node) !== null;
    });
  }

  /** Returns undefined if the record has them already, or if they are unknown. */
  async #changedBridgeAddresses(): Promise<readonly BridgeAddress[] | undefined> {
    const { state, self, bridgeAddresses } = this.#options;
    const { bridges = [], bridgeAddresses: recorded } = state().workers.get(self) ?? {};
    const all = bridges.length === 0 ? [] : await bridgeAddresses().catch(logUnexpected);
    const found = all?.filter(({ bridge }) => bridges.includes(bridge)).slice(0, bridgeAddressLimit);
    return found === undefined || isSameBridgeAddresses(found, recorded) ? undefined : found;
  }

  async #report(): Promise<void> {
    const { state, self: node, clock } = this.#options;
    const overlay = await this.describe();
    const bridgeAddresses = await this.#changedBridgeAddresses();
    if (overlay === undefined || this.#refusals.isPaused(node, clock())) return;
    if (bridgeAddresses === undefined && isSameOverlay(state().workers.get(node)?.overlay, overlay)) return;
    const report = { kind: "worker-report", node, overlay, ...(bridgeAddresses && { bridgeAddresses }) } as const;
    const reply = await promiseOf(this.#session.submit(report, briefMs));
    if (!reply.ok) this.#refusals.begin(node, clock());
  }
}
