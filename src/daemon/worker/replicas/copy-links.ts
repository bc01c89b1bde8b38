/**
 * The owner's end of the *link*, the connection over which QEMU writes the replica of a volume (`spec/Replicas.tla`,
 * `spec/Resync.tla`). `copy-keeper.ts` is the other end. `core/worker/vms/replica.ts` decides, and this file carries
 * out its requests:
 *
 * - `link-copy` resyncs the replica while the guest runs. It sends rounds of changed blocks, pauses the guest for the
 *   last round, and links it. If the other worker asks for a new file, QEMU fills that file instead.
 * - `watch-link` returns when the link has failed. It first links a guest that starts with an equal replica.
 * - `join-copy` connects the target process of a live migration to its future replica.
 * - `unlink-copy` lets the guest continue without the replica.
 * - `fill-copy` lets the other worker fetch the volume of a stopped VM.
 *
 * `successor-links.ts` has the requests that move a replica in sync.
 *
 * The requests for one link run one at a time. A replica that hangs would block QEMU, so `link-watch.ts` watches the
 * transfers and cuts the connection. This file never decides that a replica is in sync or excluded: the log does.
 *
 * The link belongs to QEMU, and outlives a crash of the daemon. The next daemon watches it again if it is intact and
 * the replica is recorded as in sync. Otherwise the worker excludes the replica, unlinks it, and begins a resync.
 */

import { stat } from "node:fs/promises";

import { UserError, withAdvice } from "../../../base/errors.ts";
import { SerialQueues } from "../../../base/serial-queue.ts";
import { hangMs } from "../../../base/time-limits.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import type { DiskFault } from "../../../core/state-machine/model/disks/volume-record.ts";
import { copyInSync, listCopies, replicaOf } from "../../../core/state-machine/state/query.ts";
import { tickEveryMs } from "../../../core/loops/own-stamps.ts";
import type { GivenStamp } from "../../../core/loops/stamp-ports.ts";
import { fallBack, ignore, logUnexpected, sleep } from "../../../base/os/expected-errors.ts";
import type { Connection } from "../../../transport/client.ts";
import type { LinkCopyResponse } from "../../../transport/messages.generated.ts";
import type { CopyTarget, OnProgress, VmLink } from "../../../drivers/driver.ts";
import { markEqual } from "../../../drivers/disks/copies/equal-marker.ts";
import { volumePath } from "../../../drivers/run-directory.ts";
import { unlessStalled } from "../../../drivers/disks/volumes/volume-directory.ts";
import type { CopyFilled, Request, Result, VmEvent } from "../../../core/worker/vms/event.ts";
import { tryCall } from "../../host/member-call.ts";
import { promiseOf } from "../../host/task-promise.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import { checkMs, checkOf, foundBy, longStep, reachServer, serverIn } from "./copy-calls.ts";
import { failureText, type FillProgress, progressText } from "./fill-progress.ts";
import { LinkRenewal } from "./link-renewal.ts";
import { watchLink, whileWatched } from "./link-watch.ts";
import { encodeGiven } from "./local-stamps.ts";
import type { LocalVms } from "../local-vms.ts";
import { isLastRound, lastPatchMs } from "./resync-rounds.ts";
import { SuccessorLinks } from "./successor-links.ts";
import { keepUp, type LinkedCopy } from "./link-upkeep.ts";

const faultEveryMs = 1_000;
/** QEMU does not notice that its file is truncated or deleted, so every fifth check looks at the file. */
const inspectEveryTicks = 5;
/** A starting guest waits this long for the replica's worker to answer. Then it boots without the replica. */
const reopenMs = 8_000;

type LinkRequest = Extract<Request, { kind: "link-copy" | "join-copy" | "watch-link" }>;
type SwapRequest = Extract<Request, { kind: "fill-successor" | "complete-successor" | "swap-link" | "keep-link" }>;
type Options = Pick<
  ExecutorOptions,
  "self" | "runs" | "state" | "dialNode" | "dataNetwork" | "scrubEveryMs" | "log" | "pacer"
>;

export class CopyLinks {
  readonly #options: Options;
  readonly #vms: LocalVms;
  readonly #report: (event: VmEvent) => void;
  /** A request that was cancelled must end before the next one for its link begins. */
  readonly #requests = new SerialQueues<VmLink>();
  readonly #doing = new WeakMap<VmLink, FillProgress>();
  readonly #successors: SuccessorLinks;

  constructor(options: Options, vms: LocalVms, report: (event: VmEvent) => void) {
    this.#report = report;
    this.#options = options;
    this.#vms = vms;
    this.#successors = new SuccessorLinks(options, vms);
  }

  /** Returns a status text with the progress of the resync or the reason for its failure. Empty if there is neither. */
  doingFor(uuid: string): string {
    const link = this.#vms.handleOf(uuid)?.link;
    const replica = replicaOf(this.#options.state(), uuid);
    return this.#successors.doingFor(uuid) || progressText(link && this.#doing.get(link), replica);
  }

  /** Only the fill of the successor runs beside the other requests for the link. */
  async swap(request: SwapRequest, signal: AbortSignal): Promise<Result> {
    const link = this.#linkOf(request.uuid);
    if (request.kind === "fill-successor") return void (await this.#successors.fill(link, request, signal));
    return this.#requests.run(link, async (): Promise<Result> => {
      if (request.kind === "keep-link") return void (await link.keep());
      return request.kind === "swap-link"
        ? this.#successors.swap(link, request, signal)
        : this.#successors.complete(link, request, signal);
    });
  }

  #linkOf(uuid: string): VmLink {
    const link = this.#vms.handleOf(uuid)?.link;
    if (link === undefined) throw new UserError("WRONG_STATE", "the VM does not run here any more");
    return link;
  }

  /** Carries out a request of the owner. */
  perform(request: LinkRequest | Extract<Request, { kind: "unlink-copy" }>, signal: AbortSignal) {
    const link = this.#linkOf(request.uuid);
    // The guest does not wait for this write. The watch of the disk reports what fails.
    if (request.kind === "unlink-copy")
      promiseOf(this.#vms.disks.stamps.own.noteRecorded(request.uuid)).catch(ignore("UserError"));
    const work = async (): Promise<string | CopyFilled | undefined> => {
      if (request.kind === "unlink-copy") return void (await link.detach());
      const peer = this.#options.dialNode(request.to, hangMs);
      try {
        if (request.kind === "watch-link") return await this.#watch(link, peer, request, signal);
        if (request.kind === "join-copy") return void (await this.#join(link, peer, request, signal));
        return await this.#link(link, peer, request, signal);
      } finally {
        peer?.close();
      }
    };
    const done = this.#requests.run(link, work);
    if (request.kind === "watch-link" || request.kind === "unlink-copy")
      done.catch(() => (signal.aborted ? undefined : this.#breakFromAfar(request.uuid, link)));
    return done;
  }

  /**
   * Asks the replica's worker to cut the link. A restarted daemon cannot do that itself, because QEMU accepts no
   * connection while it waits for a hung replica. If this fails, the next request fails too, and retries it.
   */
  async #breakFromAfar(uuid: string, link: VmLink): Promise<void> {
    const name = await link.storedName().catch(fallBack(null));
    if (name === null) return;
    for (const { node } of listCopies(this.#options.state(), uuid))
      await tryCall(this.#options.dialNode(node, checkMs), ({ vm }) =>
        vm.linkCopy({ step: "break", uuid, link: name }),
      );
  }

  /** Lets the other worker fetch the volume of a stopped VM. */
  async fillStopped(
    { uuid, to, since, isSuccessor }: Extract<Request, { kind: "fill-copy" }>,
    signal: AbortSignal,
  ): Promise<CopyFilled> {
    const { runs, self: owner, dialNode } = this.#options;
    signal.throwIfAborted();
    if (isSuccessor === true) return this.#successors.fillStopped({ uuid, to, since }, signal);
    const peer = dialNode(to, hangMs);
    if (peer === null) throw new UserError("UNREACHABLE", `${this.#nameOf(to)} is not a member of the cluster`);
    signal.addEventListener("abort", () => peer.close(), { once: true });
    try {
      await this.#vms.disks.requireIntact(uuid);
      const { size: bytes, blocks } = await stat(volumePath(runs.of(uuid)));
      const stamp = encodeGiven(await this.#offer(uuid, false));
      const step = {
        step: "fill",
        uuid,
        owner,
        since,
        bytes,
        usedBytes: blocks * 512,
        mayPatch: true,
        stamp,
      };
      let found: CopyFilled["found"];
      await markEqual(runs.of(uuid), since, async () => (found = foundBy(await longStep(peer, step, signal), true)));
      return { found, stamps: await this.#vms.disks.advanceStamp(uuid, "filled", signal) };
    } finally {
      peer.close();
    }
  }

  #offer(uuid: string, isRound: boolean): Promise<GivenStamp | undefined> {
    return promiseOf(this.#vms.disks.stamps.own.offer(uuid, isRound));
  }

  async #link(link: VmLink, peer: Connection | null, request: LinkRequest, signal: AbortSignal): Promise<CopyFilled> {
    const worker = this.#nameOf(request.to);
    const show = (text: string): void =>
      void this.#doing.set(link, { since: request.since, text: `its replica on ${worker} ${text}` });
    try {
      if (peer === null) throw new UserError("UNREACHABLE", "this node is not a member of the cluster");
      const found = await this.#fill(link, peer, request, signal, show);
      const stamps = await this.#vms.disks.advanceStamp(request.uuid, "linked", signal);
      this.#doing.delete(link);
      return { found, stamps };
    } catch (error) {
      const failure = failureText(error, signal);
      if (failure === null) this.#doing.delete(link);
      else show(failure);
      throw error;
    }
  }

  /**
   * Sends rounds of changes until the guest is linked. The replica's worker may ask for a new file instead. Returns
   * what that worker has reported about its existing file.
   */
  async #fill(link: VmLink, peer: Connection, request: LinkRequest, signal: AbortSignal, show: (text: string) => void) {
    const { runs, self: owner, pacer, dataNetwork } = this.#options;
    const { uuid, since } = request;
    const { disks } = this.#vms;
    const onProgress: OnProgress = ({ bytes, total }) =>
      show(`is being filled, ${Math.floor((bytes / Math.max(1, total)) * 100)} %`);
    let first: LinkCopyResponse | undefined;
    let isWhole = false;
    await pacer.resync(request.to, async (pace) => {
      for (const rounds: number[] = []; ;) {
        await disks.requireIntact(uuid);
        const { size: bytes, blocks } = await stat(volumePath(runs.of(uuid)));
        const known = { ...(await link.base()), changedBytes: await link.changedBytes() };
        const given = await this.#offer(uuid, true);
        const onDataNetwork = await dataNetwork.reaches(request.to);
        const asked = { uuid, owner, since, bytes, stamp: encodeGiven(given), onDataNetwork };
        if (rounds.length === 0) show(known.isNew ? "is being compared" : "is being prepared");
        const open = { step: "open", ...asked, usedBytes: blocks * 512, mayPatch: true, ...known };
        const opened = await longStep(peer, open, signal);
        first ??= opened;
        if (opened.needsComparison && !known.isNew) {
          await link.distrust();
          continue;
        }
        isWhole ||= known.isNew || opened.base === "";
        const reach = (served: LinkCopyResponse): Promise<CopyTarget> =>
          reachServer(peer, { ...serverIn(served), bytes, since, pace, forgetsFormerLinks: true }, dataNetwork);
        const target = await reach(opened);
        const watched = <T>(server: CopyTarget, work: () => Promise<T>): Promise<T> =>
          this.#watched(link, peer, uuid, server, signal, work);
        const finish = async (step: string, changedBytes = 0, timeoutMs = Infinity): Promise<LinkCopyResponse> => {
          // QEMU reads zeros behind the end of a file that was truncated meanwhile.
          await disks.requireIntact(uuid);
          const finishing = { step, ...asked, link: target.link, base: target.base, changedBytes };
          return longStep(peer, finishing, signal, timeoutMs);
        };
        if (!opened.isPatch)
          return watched(target, () => link.attach(target, onProgress).then(() => finish("complete", 0, hangMs)));
        if (!known.isNew && isLastRound(known.changedBytes, rounds)) {
          const apply = (sentBytes: number) => finish("apply-last", sentBytes, lastPatchMs(sentBytes)).then(reach);
          return link.sendLastPatch(target, { watched, apply });
        }
        const apply = async (sentBytes: number): Promise<void> => {
          show("is applying the changes");
          await finish("apply", sentBytes);
          if (given !== undefined)
            await promiseOf(disks.stamps.own.noteFilled(uuid, { ...given.stamp, node: request.to }));
        };
        await link.sendPatch(target, { watched, apply }, onProgress);
        rounds.push(known.isNew ? Infinity : known.changedBytes);
      }
    });
    return first && foundBy(first, isWhole);
  }

  /** Links a guest that has not run yet with a copy that is equal to its volume. */
  async #reopen(link: VmLink, peer: Connection, { uuid, to, since }: LinkRequest, signal: AbortSignal): Promise<void> {
    const { runs, self: owner, dataNetwork } = this.#options;
    const onDataNetwork = await dataNetwork.reaches(to);
    const { size: bytes } = await stat(volumePath(runs.of(uuid)));
    const reopen = { step: "reopen", uuid, owner, since, bytes, stamp: encodeGiven(await this.#offer(uuid, false)) };
    const served = await peer.vm.linkCopy({ ...reopen, onDataNetwork }, { timeoutMs: reopenMs });
    const server = { ...serverIn(served), bytes, since, isEqual: true };
    await this.#attach(link, peer, uuid, server, signal, (target) => link.attach(target, () => undefined));
  }

  /** Links the target process of a live migration with the file that is the replica after the migration. */
  async #join(
    link: VmLink,
    peer: Connection | null,
    { uuid, to, since }: LinkRequest,
    signal: AbortSignal,
  ): Promise<void> {
    if (peer === null)
      throw new UserError("UNREACHABLE", "the worker of its second copy is not a member of the cluster");
    // If the VM migrates to its replica, the local file becomes the primary copy, so check it first.
    const isHere = copyInSync(this.#options.state(), { uuid })?.node === this.#options.self;
    const damage = isHere ? await this.#vms.disks.findInUsedCopy(uuid) : null;
    if (damage !== null) throw new UserError("DISK_FAILED", damage.detail);
    const { self: owner, dataNetwork } = this.#options;
    const step = { step: "join", uuid, owner, since, onDataNetwork: await dataNetwork.reaches(to) };
    const server = { ...serverIn(await peer.vm.linkCopy(step)), bytes: 0, since };
    await this.#attach(link, peer, uuid, server, signal, (target) => link.join(target));
  }

  /** Runs `attach`, and cuts the link if the copy hangs meanwhile. */
  async #attach(
    link: VmLink,
    peer: Connection,
    uuid: string,
    server: CopyTarget,
    signal: AbortSignal,
    attach: (target: CopyTarget) => Promise<void>,
  ): Promise<void> {
    const target = await reachServer(peer, server, this.#options.dataNetwork);
    await this.#watched(link, peer, uuid, target, signal, () => attach(target));
  }

  #watched<T>(
    link: VmLink,
    peer: Connection,
    uuid: string,
    { link: name }: CopyTarget,
    signal: AbortSignal,
    work: () => Promise<T>,
  ): Promise<T> {
    return whileWatched(link, checkOf(peer, uuid, name), signal, work);
  }

  /** Returns why the link has ended. Rejects if QEMU has exited, because the replica then stays in sync. */
  async #watch(link: VmLink, peer: Connection | null, request: LinkRequest, signal: AbortSignal) {
    const { uuid, since } = request;
    try {
      if (peer !== null && (await link.isAwaited(since))) await this.#reopen(link, peer, request, signal);
    } catch (error) {
      await requireRunning(link);
      return `it cannot be linked at the start: ${withAdvice(error)}`;
    }
    for (;;) {
      const name = await link.name();
      const reason =
        peer === null || name?.startsWith(`${since}-`) !== true
          ? "its link was interrupted"
          : await this.#watchConnection({ uuid, name, link, peer }, request, signal);
      await requireRunning(link);
      if (reason !== null) return reason;
    }
  }

  /** Returns why the link has ended, or null if it goes on with another connection (`link-renewal.ts`). */
  async #watchConnection(copy: LinkedCopy, request: LinkRequest, signal: AbortSignal): Promise<string | null> {
    const { uuid, name, link, peer } = copy;
    const over = new AbortController();
    const damage = keepUp(this.#options, this.#vms.disks, copy, over.signal);
    const watching = AbortSignal.any([signal, over.signal]);
    this.#watchOwnDisk(uuid, watching);
    void this.#tickStamps(uuid, watching);
    const failure = watchLink(link, checkOf(peer, uuid, name), watching);
    const renewal = new LinkRenewal(this.#options, copy, request, watching, async (target, relink) => {
      over.abort();
      // Wait for `keepUp` to end first, because it changes the dirty bitmaps.
      await damage;
      return this.#watched(link, peer, uuid, target, signal, () => relink(target));
    });
    link.onGrowth = (growth) => renewal.grow(growth);
    renewal.followRoute().catch(logUnexpected);
    const reason = await Promise.race([failure, damage]);
    link.onGrowth = null;
    over.abort();
    if (renewal.failure === undefined) return reason ?? "";
    return (await renewal.failure) ?? reason;
  }

  async #tickStamps(uuid: string, over: AbortSignal): Promise<void> {
    let hasWritten = false;
    while (await sleep(tickEveryMs, { signal: over, ref: false }))
      // The watches of the link and of the disk report what fails.
      hasWritten = await promiseOf(this.#vms.disks.stamps.own.tick(uuid, hasWritten)).catch(
        fallBack(true, "UserError", "absent", "disk-full"),
      );
  }

  #watchOwnDisk(uuid: string, over: AbortSignal): void {
    const handle = this.#vms.handleOf(uuid);
    let reported: DiskFault | null = null;
    let ticks = 0;
    let isDamaged = false;
    const find = () => unlessStalled(this.#options.runs.of(uuid), () => this.#vms.disks.find(uuid), "stamps");
    const inspect = async (): Promise<void> => void (isDamaged = (await find()) !== null);
    const timer = setInterval(() => {
      if (over.aborted || this.#vms.handleOf(uuid) !== handle) return clearInterval(timer);
      if (!isDamaged && ++ticks % inspectEveryTicks === 0) inspect().catch(ignore("POOL_UNAVAILABLE")); // the next one follows
      const fault = isDamaged ? "failed" : (handle?.diskFault ?? null);
      if (fault !== reported) this.#report({ kind: "disk-fault", uuid, fault: (reported = fault) });
    }, faultEveryMs).unref();
  }

  #nameOf(node: NodeId): string {
    return this.#options.state().workers.get(node)?.name ?? node;
  }
}

async function requireRunning(link: VmLink): Promise<void> {
  if (await link.hasEnded()) throw new UserError("WRONG_STATE", "the VM has ended");
}
