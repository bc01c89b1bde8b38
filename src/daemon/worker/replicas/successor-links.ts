/**
 * Carries out the owner's requests for the move of a replica in sync (`core/worker/vms/successor.ts`):
 *
 * - `fill-successor` sends the volume of a running guest to a new file on the other worker, and then its changes. The
 *   guest and its link do not notice that.
 * - `complete-successor` pauses the guest, sends the last changes, and lets that worker install the file. The guest
 *   stays paused.
 * - `swap-link` ends its link. It then waits as after a start, and `watch-link` links it with the new replica.
 * - `keep-link` lets it continue with its link instead.
 *
 * The successor gets the stamp that the volume has. That advances only after the swap, so a successor that is given up
 * leaves the stamps of the two other files as they are.
 */

import { randomUUID } from "node:crypto";
import { stat } from "node:fs/promises";

import { UserError } from "../../../base/errors.ts";
import { SerialQueues } from "../../../base/serial-queue.ts";
import { briefMs, hangMs } from "../../../base/time-limits.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { replicaOf, successorOf, workerName } from "../../../core/state-machine/state/query.ts";
import { successorReport, successorStamp } from "../../../core/loops/successor-stamps.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import type { Connection } from "../../../transport/client.ts";
import type { CopyTarget, VmLink } from "../../../drivers/driver.ts";
import { markEqual } from "../../../drivers/disks/copies/equal-marker.ts";
import { volumePath } from "../../../drivers/run-directory.ts";
import type { StampReport } from "../../../core/state-machine/model/disks/stamp-record.ts";
import type { CopyFilled, Request } from "../../../core/worker/vms/event.ts";
import { tryCall } from "../../host/member-call.ts";
import { promiseOf } from "../../host/task-promise.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import type { LocalVms } from "../local-vms.ts";
import { checkOf, foundBy, longStep, reachServer, serverIn } from "./copy-calls.ts";
import { failureText, type FillProgress, progressText } from "./fill-progress.ts";
import { type WatchedLink, watchLink, whileWatched } from "./link-watch.ts";
import { encodeGiven } from "./local-stamps.ts";
import { lastPatchMs } from "./resync-rounds.ts";

type Options = Pick<ExecutorOptions, "self" | "runs" | "state" | "dialNode" | "dataNetwork" | "pacer">;
type Asked = Pick<Extract<Request, { kind: "fill-successor" }>, "uuid" | "to" | "since">;

/** A successor that lacks only the last changes. */
interface Filled {
  readonly target: CopyTarget;
  readonly found: CopyFilled["found"];
}

export class SuccessorLinks {
  readonly #options: Options;
  readonly #vms: LocalVms;
  /** A fill that was cancelled must end before the next one begins. */
  readonly #fills = new SerialQueues<VmLink>();
  readonly #filled = new WeakMap<VmLink, Filled>();
  /** By uuid. */
  readonly #doing = new Map<string, FillProgress>();

  constructor(options: Options, vms: LocalVms) {
    this.#options = options;
    this.#vms = vms;
  }

  doingFor(uuid: string): string {
    const successor = successorOf(this.#options.state(), uuid);
    if (successor === undefined) this.#doing.delete(uuid);
    return progressText(this.#doing.get(uuid), successor);
  }

  fill(link: VmLink, asked: Asked, signal: AbortSignal): Promise<void> {
    return this.#fills.run(link, () =>
      this.#withPeer(asked, signal, async (peer) => {
        try {
          this.#filled.set(link, await this.#fill(link, peer, asked, signal));
          signal.throwIfAborted();
        } catch (error) {
          await link.successor.end().catch(ignore("UserError")); // QEMU has ended, or the next attempt does it
          throw error;
        }
      }),
    );
  }

  async #fill(link: VmLink, peer: Connection, asked: Asked, signal: AbortSignal): Promise<Filled> {
    const { runs, self: owner, pacer, dataNetwork } = this.#options;
    const { uuid, to, since } = asked;
    if ((await link.name()) === null) throw new UserError("WRONG_STATE", "the guest is not linked with its replica");
    await this.#vms.disks.requireIntact(uuid);
    this.#show(asked, "is being prepared");
    await this.#catchUp(to, since);
    const bytes = await link.successor.begin();
    const usedBytes = (await stat(volumePath(runs.of(uuid)))).blocks * 512;
    const open = { step: "open", uuid, owner, since, bytes, usedBytes, base: randomUUID(), isNew: true };
    const opened = await longStep(peer, { ...open, onDataNetwork: await dataNetwork.reaches(to) }, signal);
    const target = await reachServer(peer, { ...serverIn(opened), bytes, since }, dataNetwork);
    await pacer.resync(to, (pace) =>
      whileWatched(watchedSuccessor(link), checkOf(peer, uuid, target.link), signal, () =>
        link.successor.fill({ ...target, pace }, (sent) =>
          this.#show(asked, `is being filled, ${Math.floor((sent.bytes / Math.max(1, sent.total)) * 100)} %`),
        ),
      ),
    );
    return { target, found: foundBy(opened, true) };
  }

  /** The replica is watched, too: the pause flushes it, and QEMU would wait for ever if it hangs. */
  async complete(link: VmLink, asked: Asked, signal: AbortSignal): Promise<CopyFilled> {
    const { state, dialNode } = this.#options;
    const keeper = dialNode(replicaOf(state(), asked.uuid)?.node ?? "", hangMs);
    const name = await link.storedName();
    const over = new AbortController();
    try {
      if (keeper === null || name === null) throw new UserError("WRONG_STATE", "the guest has no replica any more");
      void watchLink(link, checkOf(keeper, asked.uuid, name), over.signal);
      return await this.#withPeer(asked, signal, (peer) =>
        link.holdAfter(asked.since, () => this.#complete(link, peer, asked, signal)),
      );
    } finally {
      over.abort();
      keeper?.close();
      await link.successor.end().catch(ignore("UserError")); // QEMU has ended, or `detach` does it
    }
  }

  async #complete(link: VmLink, peer: Connection, asked: Asked, signal: AbortSignal): Promise<CopyFilled> {
    const { self: owner } = this.#options;
    const { disks } = this.#vms;
    const { uuid, to, since } = asked;
    const { target, found } = this.#filled.get(link) ?? {};
    if (target?.since !== since) throw new UserError("WRONG_STATE", "its fill was interrupted");
    const check = checkOf(peer, uuid, target.link);
    await whileWatched(watchedSuccessor(link), check, signal, () => link.successor.sendRest());
    // QEMU reads zeros behind the end of a file that was truncated meanwhile.
    await disks.requireIntact(uuid);
    const given = await promiseOf(successorStamp(disks.stamps, uuid));
    const step = { step: "complete", uuid, owner, since, link: target.link, base: target.base };
    await longStep(peer, { ...step, stamp: encodeGiven(given) }, signal, lastPatchMs(0));
    return { found, stamps: successorReport(given, to) };
  }

  /** Returns the stamps that the log must record before the guest writes without its former replica. */
  async swap(link: VmLink, { uuid, to, since }: Asked, signal: AbortSignal): Promise<StampReport | undefined> {
    // The new replica takes no stamp and no link before it knows of the swap.
    await this.#catchUp(to, this.#options.state().lastIndex);
    const stamps = await this.#vms.disks.advanceStamp(uuid, "linked", signal);
    await link.leaveFor(since);
    return stamps;
  }

  /** Lets the other worker fetch the volume of a stopped VM. */
  fillStopped(asked: Asked, signal: AbortSignal): Promise<CopyFilled> {
    const { runs, self: owner, state } = this.#options;
    const { disks } = this.#vms;
    const { uuid, to, since } = asked;
    return this.#withPeer(asked, signal, async (peer) => {
      await disks.requireIntact(uuid);
      this.#show(asked, "is being filled");
      await this.#catchUp(to, since);
      const { size: bytes, blocks } = await stat(volumePath(runs.of(uuid)));
      const given = await promiseOf(successorStamp(disks.stamps, uuid));
      const step = { step: "fill", uuid, owner, since, bytes, usedBytes: blocks * 512, mayPatch: true };
      let found: CopyFilled["found"];
      const fetch = async (): Promise<void> => {
        found = foundBy(await longStep(peer, { ...step, stamp: encodeGiven(given) }, signal), true);
      };
      await markEqual(runs.of(uuid), since, fetch, replicaOf(state(), uuid)?.sinceIndex);
      return { found, stamps: successorReport(given, to) };
    });
  }

  /** If the other worker does not answer, the next call says so. */
  async #catchUp(node: NodeId, index: number): Promise<void> {
    await tryCall(this.#options.dialNode(node, briefMs), ({ vm }) => vm.linkCopy({ step: "catch-up", since: index }));
  }

  async #withPeer<T>(asked: Asked, signal: AbortSignal, work: (peer: Connection) => Promise<T>): Promise<T> {
    const peer = this.#options.dialNode(asked.to, hangMs);
    try {
      if (peer === null) throw new UserError("UNREACHABLE", "this node is not a member of the cluster");
      return await work(peer);
    } catch (error) {
      const failure = failureText(error, signal);
      if (failure === null) this.#doing.delete(asked.uuid);
      else this.#show(asked, failure);
      throw error;
    } finally {
      peer?.close();
    }
  }

  #show({ uuid, to, since }: Asked, text: string): void {
    this.#doing.set(uuid, { since, text: `its new replica on ${workerName(this.#options.state(), to)} ${text}` });
  }
}

/** A failed write to the successor fails only its job, so there is no failure to report. */
function watchedSuccessor(link: VmLink): WatchedLink {
  const { successor } = link;
  return {
    hasFailed: false,
    onFailure: () => undefined,
    get sendsInBackground() {
      return successor.sendsInBackground;
    },
    progress: () => successor.progress(),
    probe: () => successor.probe(),
    ping: () => link.ping(),
    cut: () => successor.cut(),
  };
}
