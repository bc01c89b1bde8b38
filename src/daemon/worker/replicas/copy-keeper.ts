/**
 * The replica's end of a link. It answers the owner of a VM whose replica is here, and the target of its live migration
 * (`copy-links.ts`). The caller may act on an outdated state, so the steps that open or replace the file are checked
 * against the applied state of this worker:
 *
 * - `open`, `apply`, `apply-last`, `complete` and `fill` resync the file. They need a replica that is not in sync,
 *   or its successor.
 * - `reopen` and `grow` let a guest write the file without a resync. They need a replica in sync.
 * - `join` lets the target of a live migration connect. It needs that migration to be in progress.
 *
 * The other steps check, hash, sync or keep the file, exchange stamps, or cut a link. So no resync overwrites a replica
 * that this worker knows as in sync. Each link has a unique name, so a late request cannot affect a later link.
 *
 * A crash during a resync leaves the former replica, the new one, or a committed patch that is completed before the
 * file is used (`drivers/disks/copies/volume-patch.ts`). The owner then begins another round.
 */

import { randomUUID } from "node:crypto";
import { stat } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";

import { UserError } from "../../../base/errors.ts";
import { hangMs } from "../../../base/time-limits.ts";
import { isGivenUp } from "../../../core/state-machine/decisions/disks/damage.ts";
import { getVmByUuid, replicaOf } from "../../../core/state-machine/state/query.ts";
import { logUnexpected } from "../../../base/os/expected-errors.ts";
import type { LinkCopyRequest, LinkCopyResponse } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import { CopyServer } from "../../../drivers/qemu/links/copy-server.ts";
import { volumePath } from "../../../drivers/run-directory.ts";
import { dropRestingBitmaps } from "../../../drivers/disks/snapshots/dirty-bitmaps.ts";
import { scrubChunks } from "../../../drivers/disks/copies/volume-scrub.ts";
import {
  isFileError,
  listDataAt,
  type ReceiveOptions,
  type SectionRequest,
  unwritable,
} from "../../../drivers/disks/volumes/volume-transfer.ts";
import { installVolume } from "../../../drivers/disks/volumes/volume-integrity.ts";
import { joinedVm, mayFill, mayReopen } from "../../../core/worker/vms/replica.ts";
import { streamAndClose } from "../../host/member-call.ts";
import { promiseOf } from "../../host/task-promise.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import { digestFrom, parseGiven, parseQuestion } from "./local-stamps.ts";
import type { LocalVms } from "../local-vms.ts";
import { whileAdvancing } from "../transfers/progress-limit.ts";
import { volumePieces } from "../transfers/volume-pieces.ts";

const pollMs = 10;
const moveCheckMs = 1_000;
/** These steps rely on the content of the copy. */
const usingSteps: ReadonlySet<string> = new Set(["inspect", "digest", "sync", "hash", "reopen", "grow", "join"]);
/** These steps give the copy the content of the volume. */
const fillingSteps: ReadonlySet<string> = new Set(["open", "fill", "apply", "apply-last"]);

type Options = Pick<ExecutorOptions, "self" | "runs" | "state" | "dataNetwork" | "copyEndpoint" | "log">;
/** `endpoint` is for the server that the step may start. */
type ServerRequest = LinkCopyRequest & { readonly endpoint: Options["copyEndpoint"] };
type Answer = Promise<Init<LinkCopyResponse>>;

export class CopyKeeper {
  readonly #options: Options;
  readonly #vms: LocalVms;
  readonly #requireSettled: (uuid: string) => void;

  /** `requireSettled` throws while the copy moves to another pool. */
  constructor(options: Options, vms: LocalVms, requireSettled: (uuid: string) => void) {
    this.#requireSettled = requireSettled;
    this.#options = options;
    this.#vms = vms;
  }

  async serve(request: LinkCopyRequest, signal: AbortSignal): Answer {
    const { runs, copyEndpoint, dataNetwork } = this.#options;
    const host = request.onDataNetwork ? dataNetwork.ownHost : undefined;
    const endpoint = { ...copyEndpoint, host: host ?? copyEndpoint.host };
    const answer = await this.#serve({ ...request, endpoint }, signal).catch((error: unknown) => {
      if (!isFileError(error)) throw error;
      throw unwritable(runs.of(request.uuid).path, error, "drain its worker, so that another one gets the copy");
    });
    return { ...answer, host };
  }

  async #serve(request: ServerRequest, signal: AbortSignal): Answer {
    const { runs } = this.#options;
    const { endpoint } = request;
    const { step, uuid, since, bytes } = request;
    if (step === "catch-up") return this.#catchUp(since, signal);
    const vm = getVmByUuid(this.#options.state(), uuid);
    if (vm === undefined) throw this.#refusal();
    const server = new CopyServer(runs.of(uuid));
    if (usingSteps.has(step)) await this.#requireIntact(uuid);
    if (step === "inspect") return { bytes: (await stat(volumePath(runs.of(uuid)))).size };
    if (step === "stamp") return this.#answer(request);
    if (step === "digest") return { hashes: await digestFrom(this.#options, uuid, request.places) };
    if (step === "keep") {
      await server.sync(request.link);
      return { snapshot: (await this.#vms.disks.keep(vm, "scrub")) ?? "" };
    }
    if (step === "check") return server.check(request.link).then(() => ({}));
    if (step === "sync") return server.sync(request.link).then(() => ({}));
    if (step === "break") return server.breakLink(request.link).then(() => ({}));
    if (step === "hash" && request.listsData) {
      const { places, until } = await listDataAt(volumePath(runs.of(uuid)), request.first);
      return { dataPlaces: places, dataUntil: until };
    }
    if (step === "hash" && request.places.length <= scrubChunks.running)
      return { hashes: Buffer.from(await this.#hashes(request)) };
    await dropRestingBitmaps(runs.of(uuid)); // the other steps may write the file
    // A late request for an earlier attempt must not be taken for one of this attempt.
    const link = `${since}-${randomUUID()}`;
    if (step === "join") return this.#join(request, link, signal);
    let pieces = 0;
    const stalled = new AbortController();
    const over = AbortSignal.any([signal, stalled.signal]);
    const fetch = (section: SectionRequest) => this.#fetch(request, section, over, () => (pieces += 1));
    const done = this.#vms.asJob(uuid, "resync", async () => {
      const isAllowed = step === "reopen" || step === "grow" ? mayReopen : mayFill;
      if (!isAllowed(this.#options.state(), this.#options.self, request)) throw this.#refusal();
      if (step === "reopen") await this.#takeStamp(request);
      if (step === "reopen") return { link, ...(await server.reopen({ link, bytes, ...endpoint })) };
      if (step === "grow")
        return { link, ...(await server.prepareNext({ link, bytes, ...endpoint }, request.link, true)) };
      if (step === "complete") return this.#complete(request, server);
      if (!fillingSteps.has(step))
        throw new UserError("INVALID_ARGUMENT", `a copy has no step ${JSON.stringify(step)}`);
      await this.#vms.disks.findInCopy(uuid); // the fill repairs it
      this.#requireSettled(uuid);
      if (step === "fill" || step === "open") {
        const found = await this.#vms.disks.announceFill(uuid, parseGiven(request.stamp)?.confirmed);
        const answer =
          step === "open" ? await this.#open(request, link, fetch, over) : await this.#fill(request, fetch);
        return { ...answer, stamp: found === null ? "" : JSON.stringify(found) };
      }
      await this.#applyRound(request, server);
      return step === "apply" ? {} : { link, ...(await server.openPatched({ link, bytes, ...endpoint })) };
    });
    return whileAdvancing(done, async () => pieces + (await server.progress()), stalled);
  }

  /** Waits until this node has applied the entry `index`, after which it may accept the caller's next step. */
  async #catchUp(index: number, signal: AbortSignal): Answer {
    const { state } = this.#options;
    for (let ms = 0; ms < hangMs && state().lastIndex < index && !signal.aborted; ms += pollMs) await delay(pollMs);
    return {};
  }

  async #answer({ uuid, owner, stamp }: LinkCopyRequest): Answer {
    return { stamp: JSON.stringify(await promiseOf(this.#vms.disks.stamps.answer(uuid, owner, parseQuestion(stamp)))) };
  }

  /** Gives the replica the stamp of the VM's run, before the guest first writes to it. */
  async #takeStamp({ uuid, owner, stamp }: LinkCopyRequest): Promise<void> {
    const given = parseGiven(stamp);
    const answer = given && (await promiseOf(this.#vms.disks.stamps.copies.take(uuid, owner, given)));
    if (answer !== undefined && answer.verdict !== "matches")
      throw new UserError("CONFLICT", "its file does not match its stamp, and must be compared");
  }

  async #stampFilled({ uuid, stamp }: LinkCopyRequest): Answer {
    const given = parseGiven(stamp);
    if (given !== undefined) await promiseOf(this.#vms.disks.stamps.copies.afterFill(uuid, given.stamp));
    return {};
  }

  async #applyRound(request: LinkCopyRequest, server: CopyServer): Promise<void> {
    const { uuid, link, base, changedBytes } = request;
    await using patch = await server.endRound(link);
    await patch.apply(await this.#vms.disks.permitFill(uuid, { isUrgent: true }), base, changedBytes);
    await this.#stampFilled(request);
  }

  /** Replaces the former copy by the new file that QEMU has filled. */
  async #complete(request: LinkCopyRequest, server: CopyServer): Answer {
    const { uuid, link, base } = request;
    await server.check(link);
    await server.complete(await this.#vms.disks.permitFill(uuid, { isUrgent: true }), link, base);
    return this.#stampFilled(request);
  }

  /** Fetches the volume of a stopped VM. */
  async #fill(request: LinkCopyRequest, fetch: ReceiveOptions["ask"]): Answer {
    const { runs } = this.#options;
    const { uuid, bytes, usedBytes } = request;
    const server = new CopyServer(runs.of(uuid));
    const order = { bytes, usedBytes, changedBytes: 0, compare: fetch };
    await this.#withSpace(request, async () => {
      await using patch = request.mayPatch ? await server.receivePatch(order) : null;
      const permit = () => this.#vms.disks.permitFill(uuid, { isUrgent: false });
      if (patch !== null) return await patch.apply(await permit(), "", 0);
      const file = await server.receiveFile(fetch);
      await installVolume(await permit(), file);
    });
    return this.#stampFilled(request);
  }

  /** Starts a server for one round of a resync, or for a new file. */
  async #open(request: ServerRequest, link: string, fetch: ReceiveOptions["ask"], over: AbortSignal): Answer {
    const { runs, log } = this.#options;
    const { uuid, base, bytes, usedBytes, changedBytes, isNew, endpoint } = request;
    const server = new CopyServer(runs.of(uuid));
    const order = { link, base, compare: isNew ? fetch : undefined, bytes, usedBytes, changedBytes, ...endpoint };
    const patch = request.mayPatch ? await this.#withSpace(request, () => server.startPatch(order)) : null;
    if (patch === "compare") return { needsComparison: true };
    const isPatch = patch !== null;
    const target = patch ?? (await this.#withSpace(request, () => server.start({ ...order, fetchData: fetch }, over)));
    const from = target.base === "" ? "nothing" : isNew ? "comparison" : isPatch ? "changes" : "duplicate";
    log.info("a replica is being filled", { uuid, from, into: isPatch ? "patch" : "new file" });
    return { link, ...target, isPatch };
  }

  /**
   * Runs `fill`. If the disk is full, deletes the version that a scrub has kept and retries, but only after an operator
   * has given up that version with `volume acknowledge`.
   */
  async #withSpace<T>({ uuid, usedBytes }: LinkCopyRequest, fill: () => Promise<T>): Promise<T> {
    const { state, self, runs } = this.#options;
    try {
      return await fill();
    } catch (error) {
      if (!(error instanceof UserError && error.code === "DISK_FULL")) throw error;
      const vm = getVmByUuid(state(), uuid);
      if (vm?.damages?.every(({ kind }) => kind === "differs") === true)
        throw new UserError("DISK_FULL", `${runs.of(uuid).path} has no free space for both versions of the disk`, {
          next: `Free up space. Or compare the versions, and run \`blixard volume acknowledge ${vm.spec.name}\`, which gives up that of the copy.`,
        });
      if (!isGivenUp(state(), uuid, self)) throw error;
      // Delete the incomplete file first, because it uses space too.
      await new CopyServer(runs.of(uuid)).end();
      if (!(await this.#vms.disks.giveUp(uuid, usedBytes))) throw error;
      return fill();
    }
  }

  async #hashes({ uuid, link, places }: LinkCopyRequest): Promise<Uint8Array> {
    const { runs } = this.#options;
    try {
      return await new CopyServer(runs.of(uuid)).hashes(link, places);
    } catch (error) {
      await this.#vms.disks.noteReadError(uuid, error);
      throw error;
    }
  }

  async #requireIntact(uuid: string): Promise<void> {
    const damage = await this.#vms.disks.findInUsedCopy(uuid);
    if (damage !== null) throw new UserError("DISK_FAILED", damage.detail);
  }

  /** Lets the target of a move connect to the file here: the replica, or the volume of the guest that leaves. */
  async #join(request: ServerRequest, link: string, signal: AbortSignal): Answer {
    const { runs, state, self } = this.#options;
    const { endpoint } = request;
    const dir = runs.of(request.uuid);
    // The target may learn of the move earlier than this node.
    const isBehind = (): boolean => joinedVm(state(), self, request) === undefined && state().lastIndex < request.since;
    for (let ms = 0; ms < hangMs && isBehind() && !signal.aborted; ms += pollMs) await delay(pollMs);
    return this.#vms.asJob(request.uuid, "link", async () => {
      const vm = joinedVm(state(), self, request);
      if (vm === undefined) throw this.#refusal();
      const { size: bytes } = await stat(volumePath(dir));
      const present = vm.owner === self ? null : `${vm.migration.copy?.since}-`;
      const served = await new CopyServer(dir).prepareNext({ link, bytes, ...endpoint }, present);
      this.#endAfterAbort(request, link);
      return { link, ...served };
    });
  }

  /** Ends the server if the migration fails. A server exits with its connection; without one it would keep its port. */
  #endAfterAbort(request: LinkCopyRequest, link: string): void {
    const { runs, state, self } = this.#options;
    const timer = setInterval(() => {
      if (joinedVm(state(), self, request) !== undefined) return;
      clearInterval(timer);
      if (replicaOf(state(), request.uuid)?.sinceIndex === request.since) return;
      const server = new CopyServer(runs.of(request.uuid));
      server.breakLink(link).catch(logUnexpected); // the next link ends it
    }, moveCheckMs).unref();
  }

  /** Asks the owner for the chunks of a section that differ. */
  async *#fetch(
    { uuid, owner, since }: LinkCopyRequest,
    section: SectionRequest,
    signal: AbortSignal,
    onPiece: () => void,
  ) {
    const name = getVmByUuid(this.#options.state(), uuid)?.spec.name;
    const peer = await this.#options.dataNetwork.dial(owner, hangMs);
    if (peer === null) throw this.#refusal();
    const asked = { name, uuid, move: since, forSecondCopy: true, ...section };
    for await (const piece of streamAndClose(peer, ({ vm }) => volumePieces(vm.readDisk(asked), signal))) {
      onPiece();
      yield piece;
    }
  }

  #refusal(): UserError {
    const { state, self } = this.#options;
    return new UserError("CONFLICT", `worker ${state().workers.get(self)?.name ?? self} does not expect this copy yet`);
  }
}
