/**
 * Replaces the connection of a link while its replica stays in sync: for a volume that grows, and to follow the data
 * network. The other worker starts a second server, and the guest stands still while QEMU changes over.
 */

import { stat } from "node:fs/promises";

import { UserError, withAdvice } from "../../../base/errors.ts";
import { ignore, sleep, succeeds } from "../../../base/os/expected-errors.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { getVmByUuid, successorOf } from "../../../core/state-machine/state/query.ts";
import type { CopyTarget, VolumeGrowth } from "../../../drivers/driver.ts";
import { volumePath } from "../../../drivers/run-directory.ts";
import { parseAddress } from "../../../transport/address.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import { reachServer, serverIn } from "./copy-calls.ts";
import type { LinkedCopy } from "./link-upkeep.ts";

const lookEveryMs = 2_000;
const retryMs = 60_000;

type Options = Pick<ExecutorOptions, "self" | "runs" | "state" | "dataNetwork">;
/** Ends the watch of the present connection, and runs `relink` under a new one. */
type HandOver = (target: CopyTarget, relink: VolumeGrowth["relink"]) => Promise<void>;

export class LinkRenewal {
  readonly #options: Options;
  readonly #copy: LinkedCopy;
  readonly #replica: { readonly to: NodeId; readonly since: number };
  readonly #watching: AbortSignal;
  readonly #handOver: HandOver;
  #isBusy = false;
  /** Set when the present connection is given up. Resolves to why the link has ended, or to null. */
  failure: Promise<string | null> | undefined;

  constructor(
    options: Options,
    copy: LinkedCopy,
    replica: { readonly to: NodeId; readonly since: number },
    watching: AbortSignal,
    handOver: HandOver,
  ) {
    this.#options = options;
    this.#copy = copy;
    this.#replica = replica;
    this.#watching = watching;
    this.#handOver = handOver;
  }

  grow(growth: VolumeGrowth): Promise<void> {
    return this.#renew(growth, "it could not grow with the disk", () => true);
  }

  /** Resolves when the connection is not watched any more. */
  async followRoute(): Promise<void> {
    const { dataNetwork, runs } = this.#options;
    const { uuid, link, peer } = this.#copy;
    const firstHost = parseAddress(peer.address).host;
    const host = (await link.storedHost()) ?? firstHost;
    const change = async (): Promise<void> => {
      const { size: bytes } = await stat(volumePath(runs.of(uuid)));
      const isWanted = (target: CopyTarget): boolean => target.host !== host && this.#isAtRest;
      await this.#renew(
        { bytes, relink: (target) => link.relink(target) },
        "it could not change its network",
        isWanted,
      );
    };
    try {
      for (let pauseMs = 0; await sleep(pauseMs, { signal: this.#watching, ref: false });) {
        const isDue = dataNetwork.betterHost({ uuid, host }, this.#replica.to, firstHost) !== null && this.#isAtRest;
        pauseMs = !isDue || (await succeeds(change(), "UserError", "absent")) ? lookEveryMs : retryMs;
      }
    } finally {
      dataNetwork.forgetLink(uuid);
    }
  }

  /** A migration and a successor use the second server themselves. */
  get #isAtRest(): boolean {
    const state = this.#options.state();
    const vm = getVmByUuid(state, this.#copy.uuid);
    if (vm === undefined || vm.migration !== undefined) return false;
    return vm.desired === vm.observed && successorOf(state, vm.uuid) === undefined;
  }

  async #renew({ bytes, relink }: VolumeGrowth, failure: string, isWanted: (target: CopyTarget) => boolean) {
    const { self: owner, dataNetwork } = this.#options;
    const { uuid, name, peer } = this.#copy;
    const { to, since } = this.#replica;
    const conflict = (): UserError => new UserError("CONFLICT", "the link to the replica of the disk has just changed");
    if (this.#isBusy) throw conflict();
    this.#isBusy = true;
    try {
      const step = {
        step: "grow",
        uuid,
        owner,
        since,
        link: name,
        bytes,
        onDataNetwork: await dataNetwork.reaches(to),
      };
      const server = { ...serverIn(await peer.vm.linkCopy(step)), bytes, since };
      try {
        const target = await reachServer(peer, server, dataNetwork);
        if (this.#watching.aborted || !isWanted(target)) throw conflict();
        const done = this.#handOver(target, relink);
        this.failure = done.then(
          () => null,
          (error: unknown) => `${failure}: ${withAdvice(error)}`,
        );
        await done;
      } finally {
        if (this.failure === undefined)
          await peer.vm.linkCopy({ step: "break", uuid, link: server.link }).catch(ignore("UserError"));
      }
    } finally {
      this.#isBusy = false;
    }
  }
}
