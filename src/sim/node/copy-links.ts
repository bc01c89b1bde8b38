/** Links between simulated guests and the replicas of their volumes. They outlive daemons, as real ones do. */

import { replicaOf } from "../../core/state-machine/state/query.ts";
import type { FoundCopy } from "../../core/loops/copy-stamps.ts";
import type { Request } from "../../core/worker/vms/event.ts";
import { joinedVm, mayFill, mayReopen, usesVolume } from "../../core/worker/vms/replica.ts";
import type { Waiting } from "./virtual-vms.ts";
import type { GuestVolume } from "./guest-volumes.ts";
import { LinkStamps, type OnFilled } from "./link-stamps.ts";
import type { SimulatedNode } from "./node.ts";

const fillMs = { least: 20, most: 600 };
const lookEveryMs = 20;
/** Interval at which the replica is made durable, and the oldest writes leave the dirty bitmap. */
const ageEveryMs = 1_500;

const fillKinds = [
  "link-copy",
  "join-copy",
  "fill-copy",
  "watch-link",
  "fill-successor",
  "complete-successor",
  "swap-link",
] as const;
const linkKinds = [...fillKinds, "unlink-copy", "take-equal-mark", "keep-link"] as const;

type FillRequest = Extract<Request, { kind: (typeof fillKinds)[number] }>;
type LinkRequest = Extract<Request, { kind: (typeof linkKinds)[number] }>;
type Link = NonNullable<GuestVolume["link"]>;
type FillStep = (other: SimulatedNode, volume: GuestVolume) => void;

/** The new file of a successor, which lacks the changes since its last round. */
interface Successor {
  readonly link: Link;
  readonly found: FoundCopy | null;
}

const noFile = (): GuestVolume => ({ records: -1, durable: 0, sinceMs: null });

/** A record counts as one byte. */
const unsentBytes = (volume: GuestVolume, copy: GuestVolume): number => Math.max(0, volume.records - copy.records);

export function isAboutLink(request: Request): request is LinkRequest {
  return linkKinds.some((kind) => kind === request.kind);
}

export class CopyLinks {
  readonly #node: SimulatedNode;
  /** The servers on this host, by uuid of the VM, each with the function that breaks its link. */
  readonly #servers = new Map<string, readonly (() => void)[]>();
  /** The links of guests that come by live migration, until they continue. */
  readonly #joined = new Map<string, Link>();
  readonly #successors = new Map<string, Successor>();

  constructor(node: SimulatedNode) {
    this.#node = node;
  }

  perform(request: LinkRequest, waiting: Waiting): void {
    const stamps = new LinkStamps(this.#node, request.uuid, waiting);
    if (request.kind === "link-copy") return stamps.aroundFill(request, (done) => this.#link(request, waiting, done));
    if (request.kind === "join-copy") return stamps.beforeJoin(request, () => this.#join(request, waiting));
    if (request.kind === "fill-copy") return stamps.aroundFill(request, (done) => this.#fill(request, waiting, done));
    if (request.kind === "watch-link") {
      stamps.keepTicking();
      return this.#watch(request, waiting);
    }
    if (request.kind === "fill-successor") return this.#fillSuccessor(request, waiting, stamps);
    if (request.kind === "complete-successor") return this.#completeSuccessor(request, waiting);
    if (request.kind === "swap-link") return this.#swap(request, waiting, stamps);
    if (request.kind === "keep-link") return waiting.done(void this.#keep(request.uuid));
    if (request.kind === "take-equal-mark") return waiting.done(this.#takeMarker(request.uuid).includes(request.since));
    stamps.beforeUnlink();
    this.unlink(request.uuid);
    waiting.done();
  }

  unlink(uuid: string): void {
    const { volumes, observer } = this.#node.host;
    const volume = volumes.fileOf(uuid);
    this.#successors.delete(uuid);
    if (volume?.link === undefined) return;
    volumes.advance(uuid);
    volume.link = undefined;
    this.#node.host.pauseOf(uuid)?.changeLink("unlink", () => observer.reportLink(uuid, undefined));
    if (volume.marked !== undefined && this.#node.world.planted?.links === "marked-from-exclusion")
      volume.marked.after = volume.records;
  }

  #takeMarker(uuid: string): readonly (number | undefined)[] {
    const volume = this.#node.host.volumes.fileOf(uuid);
    const marked = [volume?.equalSince, volume?.formerEqualSince];
    if (volume !== undefined) volume.equalSince = volume.formerEqualSince = undefined;
    return marked;
  }

  /** Sends the volume to a new file on the other host, whose server ends with that host or with the connection. */
  #fillSuccessor(request: FillRequest, waiting: Waiting, stamps: LinkStamps): void {
    const { uuid, since } = request;
    const { host } = this.#node;
    const present = host.volumes.fileOf(uuid)?.link;
    const isLinked = (): boolean => present?.isBroken === false && host.volumes.fileOf(uuid)?.link === present;
    if (!isLinked()) return waiting.failed("the guest is not linked");
    stamps.beforeSuccessor(request, (found) =>
      this.#step(request, waiting, isLinked, (other, volume) => {
        const link = { file: this.#filled(uuid, volume, undefined), since, isBroken: false };
        other.host.links.endServer(uuid);
        this.#serve(uuid, link, other);
        this.#successors.set(uuid, { link, found });
        this.#step(request, waiting, isLinked, () => waiting.done());
      }),
    );
  }

  /**
   * Holds the guest, sends the rest, and lets the other daemon install the file. After a failure, the guest goes on.
   */
  #completeSuccessor(request: FillRequest, waiting: Waiting): void {
    const { uuid } = request;
    const { host, world } = this.#node;
    const next = this.#successors.get(uuid);
    const present = host.volumes.fileOf(uuid)?.link;
    const isLinked = (): boolean => present?.isBroken === false && host.volumes.fileOf(uuid)?.link === present;
    if (next === undefined || present === undefined || !isLinked() || host.pauseOf(uuid)?.has("leaving") === true)
      return waiting.failed("its fill was interrupted");
    this.flush(uuid);
    present.isHeld = true;
    if (world.planted?.links !== "not-held") host.pauseOf(uuid)?.stop("awaits-link");
    const failed: Waiting["failed"] = (reason) => {
      if (waiting.isOpen() && host.volumes.fileOf(uuid)?.link === present) this.#keep(uuid);
      waiting.failed(reason);
    };
    const holding = { ...waiting, failed };
    this.#step(request, holding, isLinked, (other, volume) => {
      const { file, isBroken } = next.link;
      if (isBroken || volume.fault !== undefined) return failed("the link is broken");
      if (world.planted?.links !== "no-last-round") file.records = host.volumes.sync(uuid);
      host.observer.reportLink(uuid, present.since, unsentBytes(volume, file));
      file.durable = file.records;
      other.host.volumes.install(uuid, file);
      this.#successors.delete(uuid);
      new LinkStamps(this.#node, uuid, holding).afterSuccessor(request, next.found);
    });
  }

  /** Ends the link of a held guest. The real daemon also waits until the other one has applied the swap. */
  #swap(request: FillRequest, waiting: Waiting, stamps: LinkStamps): void {
    const { uuid, since } = request;
    const node = this.#node;
    const volume = node.host.volumes.fileOf(uuid);
    const held = volume?.link;
    node.later(node.chance.between(fillMs.least, fillMs.most), () =>
      stamps.beforeSwap((report) => {
        if (held?.isHeld !== true || volume?.link !== held) return waiting.failed("it is gone");
        node.host.volumes.advance(uuid);
        volume.link = { file: noFile(), since, isBroken: true, isAwaited: true };
        volume.marked = undefined;
        node.host.observer.reportLink(uuid, undefined);
        node.host.pauseOf(uuid)?.end("swap");
        waiting.done(report);
      }),
    );
  }

  #keep(uuid: string): void {
    const { host } = this.#node;
    const link = host.volumes.fileOf(uuid)?.link;
    this.#successors.delete(uuid);
    if (link?.isHeld !== true) return;
    host.volumes.advance(uuid);
    link.isHeld = false;
    host.pauseOf(uuid)?.resumeAfter("link");
  }

  /** Keeps a newly started guest paused until it is linked to its replica, or unlinked. */
  awaitLink(uuid: string, since: number): void {
    const volume = this.#node.host.volumes.fileOf(uuid);
    if (volume === undefined) return;
    const isBroken = this.#node.world.planted?.links !== "runs-before-link";
    volume.link = { file: noFile(), since, isBroken, isAwaited: true };
    if (isBroken) this.#node.host.pauseOf(uuid)?.stop("awaits-link");
  }

  /** Keeps a guest that arrives by live migration paused until it is linked to its replica, or unlinked. */
  awaitJoin(uuid: string, since: number): void {
    this.#joined.set(uuid, { file: noFile(), since, isBroken: true });
    for (const reason of ["arriving", "awaits-link"] as const) this.#node.host.pauseOf(uuid)?.stop(reason);
  }

  /** Called when a guest resumes. After a live migration, the guest writes its replica from now on. */
  completeJoin(uuid: string): void {
    const link = this.#joined.get(uuid);
    const volume = this.#node.host.volumes.fileOf(uuid);
    this.#joined.delete(uuid);
    this.#node.host.pauseOf(uuid)?.end("arrive");
    if (link === undefined || volume === undefined) return;
    if (!link.isBroken) {
      this.#node.host.observer.reportLink(uuid, link.since);
      this.#node.host.pauseOf(uuid)?.end("link");
    }
    volume.link = this.#node.world.planted?.links === "arrives-unlinked" ? { ...link, file: noFile() } : link;
    volume.marked = { file: link.file, after: volume.records };
  }

  hasLink(uuid: string): boolean {
    return this.#joined.has(uuid) || this.#node.host.volumes.fileOf(uuid)?.link !== undefined;
  }

  /** Flushes the replica of a guest that is about to be suspended. Returns false if its link is broken. */
  flush(uuid: string): boolean {
    const { host } = this.#node;
    const link = host.volumes.fileOf(uuid)?.link;
    host.volumes.advance(uuid);
    if (link?.isBroken === false) link.file.durable = link.file.records;
    return link?.isBroken !== true;
  }

  /** Called when a process ends, which loses its dirty bitmap. A clean shutdown flushes the volume and the replica. */
  endProcess(uuid: string, isOrderly: boolean): void {
    const volume = this.#node.host.volumes.fileOf(uuid);
    const link = volume?.link;
    this.unlink(uuid);
    this.#joined.delete(uuid);
    if (volume === undefined) return;
    volume.marked = undefined;
    if (link === undefined || link.isAwaited === true) return;
    const isFlushed = isOrderly && !link.isBroken && volume.fault === undefined;
    if (isFlushed) {
      volume.durable = volume.records;
      link.file.durable = link.file.records;
    }
    if (isFlushed || this.#node.world.planted?.links === "any-end-is-orderly") volume.equalSince = link.since;
  }

  /** Returns whether another host may still write the file here. */
  hasServer(uuid: string): boolean {
    return this.#servers.has(uuid);
  }

  /** Ends the link servers of a VM on this host if the request uses the file that they write. */
  endServerBefore(request: Request): void {
    if (usesVolume(request) && this.#node.world.planted?.links !== "not-ended") this.endServer(request.uuid);
  }

  endServer(uuid: string): void {
    const servers = this.#servers.get(uuid) ?? [];
    this.#servers.delete(uuid);
    for (const breakLink of servers) breakLink();
  }

  endServers(): void {
    for (const uuid of Array.from(this.#servers.keys())) this.endServer(uuid);
  }

  /** Fills a file, links it, and lets the other daemon make it durable. Each step takes time, and may fail. */
  #link(request: FillRequest, waiting: Waiting, done: OnFilled): void {
    const { uuid } = request;
    const { host, world } = this.#node;
    const process = host.processes.get(uuid);
    const step = (then: FillStep): void => this.#step(request, waiting, () => process?.exit === null, then);
    step((other, volume) => {
      const isWhole = volume.marked === undefined || volume.marked.file !== other.host.volumes.bases.get(uuid);
      const link = this.#connect(request, volume, other, this.#filled(uuid, volume, isWhole ? undefined : other));
      step(() => {
        if (link.isBroken) return waiting.failed("the link is broken");
        host.volumes.advance(uuid);
        if (world.planted?.links !== "not-synced") link.file.durable = link.file.records;
        other.host.volumes.install(uuid, link.file);
        other.host.volumes.bases.set(uuid, link.file);
        volume.marked = { file: link.file, after: link.file.durable };
        done(isWhole);
      });
    });
  }

  /** Links the receiving process of a live migration to the replica on the other host. */
  #join(request: FillRequest, waiting: Waiting): void {
    const { uuid, since } = request;
    const awaited = this.#joined.get(uuid);
    const isAwaited = (): boolean => this.#joined.get(uuid) === awaited;
    this.#ask(request, waiting, (other) => {
      const file = other.host.volumes.fileOf(uuid);
      if (!isAwaited() || file === undefined) return waiting.failed("it is gone");
      const link = { file, since, isBroken: false };
      this.#joined.set(uuid, link);
      other.host.volumes.bases.set(uuid, file);
      this.#serve(uuid, link, other);
      waiting.done();
    });
  }

  /** Reads the file of a stopped VM, and stores it on the other host a while later. */
  #fill(request: FillRequest, waiting: Waiting, done: OnFilled): void {
    const { uuid } = request;
    const { host } = this.#node;
    const step = (then: FillStep): void => this.#step(request, waiting, () => !host.processes.has(uuid), then);
    step((other) => {
      other.host.links.endServer(uuid);
      const records = host.volumes.sync(uuid);
      step((_, volume) => {
        other.host.volumes.install(uuid, { records, durable: records, sinceMs: null, origin: volume.origin });
        const state = this.#node.groupMember?.state;
        const former = "isSuccessor" in request ? state && replicaOf(state, uuid)?.sinceIndex : undefined;
        volume.formerEqualSince = this.#takeMarker(uuid).includes(former) ? former : undefined;
        volume.equalSince = request.since;
        done(true);
      });
    });
  }

  #step(request: FillRequest, waiting: Waiting, isAsBefore: () => boolean, then: FillStep): void {
    this.#ask(request, waiting, (other) => {
      const volume = this.#node.host.volumes.fileOf(request.uuid);
      return isAsBefore() && volume !== undefined ? then(other, volume) : waiting.failed("it is gone");
    });
  }

  /** Calls `then` a while later, if the other daemon allows the request. */
  #ask({ kind, uuid, to, since }: FillRequest, { failed, isOpen }: Waiting, then: (other: SimulatedNode) => void) {
    const node = this.#node;
    const { network, nodes } = node.world;
    const other = nodes.get(to);
    node.later(node.chance.between(fillMs.least, fillMs.most), () => {
      if (!isOpen()) return;
      const state = other?.state === "up" && other.groupMember?.state;
      if (!other || !state || network.isCut(node.id, to)) return failed("no answer");
      const isAllowed = kind === "watch-link" ? mayReopen : kind === "join-copy" ? joinedVm : mayFill;
      return isAllowed(state, to, { uuid, owner: node.id, since }) ? then(other) : failed("refused");
    });
  }

  /** Returns a new file for the replica. With `repaired`, the existing replica there gets only the dirty records. */
  #filled(uuid: string, volume: GuestVolume, repaired: SimulatedNode | undefined): GuestVolume {
    this.#node.host.volumes.advance(uuid);
    const former = repaired?.host.volumes.fileOf(uuid);
    // If the former copy lacks earlier records, it has a gap.
    const hasGap = former !== undefined && former.records < (volume.marked?.after ?? 0);
    return {
      records: hasGap ? former.records : volume.records,
      durable: 0,
      sinceMs: null,
      origin: (former ?? volume).origin,
    };
  }

  #connect({ kind, uuid, since }: FillRequest, volume: GuestVolume, other: SimulatedNode, file: GuestVolume): Link {
    other.host.links.endServer(uuid);
    this.#node.host.volumes.advance(uuid);
    const link = { file, since, isBroken: false };
    volume.link = link;
    // A simulated resync sends all that the dirty bitmap has, at once.
    const report = (): void => this.#node.host.observer.reportLink(uuid, since, kind === "link-copy" ? 0 : undefined);
    this.#node.host.pauseOf(uuid)?.changeLink("link", report);
    this.#serve(uuid, link, other);
    return link;
  }

  /** Starts the server of a link on the other host, beside those that run there. */
  #serve(uuid: string, link: Link, other: SimulatedNode): void {
    const { host, world, id } = this.#node;
    const breakLink = (): void => {
      host.volumes.advance(uuid);
      link.isBroken = world.planted?.links !== "reconnected";
      if (link.isBroken && host.volumes.fileOf(uuid)?.link === link) host.pauseOf(uuid)?.stop("copy-failed");
    };
    const servers = other.host.links.#servers;
    servers.set(uuid, [...(servers.get(uuid) ?? []), breakLink]);
    let agedMs = world.scheduler.nowMs;
    const look = (): void => {
      const volume = host.volumes.fileOf(uuid);
      if ((volume?.link !== link && this.#joined.get(uuid) !== link) || link.isBroken) return;
      if (volume?.marked?.file === link.file && world.scheduler.nowMs >= agedMs + ageEveryMs) {
        agedMs = world.scheduler.nowMs;
        volume.marked.after = link.file.durable = link.file.records;
      }
      if (world.network.isCut(id, other.id)) breakLink();
      world.scheduler.after(lookEveryMs, look);
    };
    look();
  }

  #watch(request: FillRequest, waiting: Waiting): void {
    if (!waiting.isOpen()) return;
    const { host } = this.#node;
    if (host.processes.get(request.uuid)?.exit !== null) return waiting.failed("it is gone");
    const link = host.volumes.fileOf(request.uuid)?.link;
    if (link?.isAwaited === true && link.since === request.since) return this.#reopen(request, link, waiting);
    if (link?.isBroken !== false || link.isHeld === true) return waiting.done("the link is broken");
    const { uuid } = request;
    const fault = host.volumes.fileOf(uuid)?.fault;
    if (fault !== undefined) this.#node.parts?.executor.handle({ kind: "disk-fault", uuid, fault });
    this.#node.later(lookEveryMs, () => this.#watch(request, waiting));
  }

  /** Links a waiting guest to its existing replica, without a resync. */
  #reopen(request: FillRequest, awaited: Link, waiting: Waiting): void {
    const { uuid } = request;
    const isAwaited = (): boolean => this.#node.host.volumes.fileOf(uuid)?.link === awaited;
    const failed: Waiting["failed"] = (reason) => (isAwaited() ? waiting.done(String(reason)) : waiting.failed(reason));
    const reopening = { ...waiting, failed };
    const reopen: FillStep = (other, volume) => {
      const file = other.host.volumes.fileOf(uuid);
      if (file === undefined) return failed("its file is missing");
      this.#connect(request, volume, other, file);
      other.host.volumes.bases.set(uuid, file);
      volume.marked = { file, after: file.durable };
      this.#watch(request, waiting);
    };
    const stamps = new LinkStamps(this.#node, uuid, reopening);
    this.#step(request, reopening, isAwaited, (other, volume) => {
      // The real daemon takes the stamp and opens the file in one request.
      const { parts } = other;
      stamps.beforeReopen(request.to, () =>
        other.parts === parts && isAwaited() ? reopen(other, volume) : failed("no answer"),
      );
    });
  }
}
