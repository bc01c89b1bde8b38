/** Links between simulated guests and the second copies of their volumes. They outlive daemons, as real ones do. */

import type { Request } from "../../worker/vms/event.ts";
import { mayFill, usingVolume } from "../../worker/vms/second-copy.ts";
import type { Waiting } from "./virtual-vms.ts";
import type { GuestVolume } from "./guest-volumes.ts";
import type { SimulatedNode } from "./node.ts";

const fillMs = { least: 20, most: 600 };
const lookEveryMs = 20;
/** So often the copy is made durable, and the oldest marked writes are forgotten. */
const ageEveryMs = 1_500;

type LinkRequest = Extract<Request, { kind: "link-copy" | "fill-copy" | "watch-link" | "unlink-copy" }>;

type FillRequest = Extract<Request, { kind: "link-copy" | "fill-copy" }>;
type FillStep = (other: SimulatedNode, volume: GuestVolume) => void;

export function isAboutLink(request: Request): request is LinkRequest {
  return ["link-copy", "fill-copy", "watch-link", "unlink-copy"].includes(request.kind);
}

export class CopyLinks {
  readonly #node: SimulatedNode;
  /** The servers on this host, by uuid of the VM, each with the function that breaks its link. */
  readonly #servers = new Map<string, () => void>();

  constructor(node: SimulatedNode) {
    this.#node = node;
  }

  perform(request: LinkRequest, waiting: Waiting): void {
    if (request.kind === "link-copy") return this.#link(request, waiting);
    if (request.kind === "fill-copy") return this.#fill(request, waiting);
    if (request.kind === "watch-link") return this.#watch(request.uuid, waiting);
    this.unlink(request.uuid);
    waiting.done();
  }

  unlink(uuid: string): void {
    const { volumes } = this.#node.host;
    const volume = volumes.fileOf(uuid);
    if (volume?.link === undefined) return;
    volumes.advance(uuid);
    volume.link = undefined;
    if (volume.marked !== undefined && this.#node.world.planted?.links === "marked-from-exclusion")
      volume.marked.after = volume.records;
  }

  /** The marks of writes end with the process. */
  endProcess(uuid: string): void {
    this.unlink(uuid);
    const volume = this.#node.host.volumes.fileOf(uuid);
    if (volume !== undefined) volume.marked = undefined;
  }

  /** Returns whether another host may still write the file here. */
  hasServer(uuid: string): boolean {
    return this.#servers.has(uuid);
  }

  /** Ends the server if this request uses its file. */
  endServerBefore(request: Request): void {
    if (usingVolume.has(request.kind) && "uuid" in request && this.#node.world.planted?.links !== "not-ended")
      this.endServer(request.uuid);
  }

  endServer(uuid: string): void {
    const breakLink = this.#servers.get(uuid);
    this.#servers.delete(uuid);
    breakLink?.();
  }

  endServers(): void {
    for (const uuid of [...this.#servers.keys()]) this.endServer(uuid);
  }

  /** Fills a file, links it, and lets the other daemon make it durable. Each step takes time, and may fail. */
  #link(request: FillRequest, waiting: Waiting): void {
    const { uuid } = request;
    const { host, world } = this.#node;
    const process = host.processes.get(uuid);
    const step = (then: FillStep): void => this.#step(request, waiting, () => process?.exit === null, then);
    step((other, volume) => {
      const link = this.#connect(uuid, volume, other);
      step(() => {
        if (link.isBroken) return waiting.failed("the link is broken");
        host.volumes.advance(uuid);
        if (world.planted?.links !== "not-synced") link.file.durable = link.file.records;
        other.host.volumes.place(uuid, link.file);
        volume.marked = { file: link.file, after: link.file.durable };
        waiting.done();
      });
    });
  }

  /** Reads the file of a stopped VM, and stores it on the other host a while later. */
  #fill(request: FillRequest, waiting: Waiting): void {
    const { uuid } = request;
    const { host } = this.#node;
    const step = (then: FillStep): void => this.#step(request, waiting, () => !host.processes.has(uuid), then);
    step((other) => {
      other.host.links.endServer(uuid);
      const records = host.volumes.sync(uuid);
      step(() => {
        other.host.volumes.place(uuid, { records, durable: records, sinceMs: null });
        waiting.done();
      });
    });
  }

  #step({ uuid, to, since }: FillRequest, { failed, isOpen }: Waiting, isAsBefore: () => boolean, then: FillStep) {
    const node = this.#node;
    const { network, nodes } = node.world;
    const other = nodes.get(to);
    node.later(node.chance.between(fillMs.least, fillMs.most), () => {
      if (!isOpen()) return;
      const [machine, volume] = [other?.state === "up" && other.replica?.machine, node.host.volumes.fileOf(uuid)];
      if (!other || !machine || network.isCut(node.id, to)) return failed("no answer");
      if (!isAsBefore() || volume === undefined) return failed("it is gone");
      return mayFill(machine, to, { uuid, owner: node.id, since }) ? then(other, volume) : failed("refused");
    });
  }

  #connect(uuid: string, volume: GuestVolume, other: SimulatedNode): NonNullable<GuestVolume["link"]> {
    const { host, world, id } = this.#node;
    other.host.links.endServer(uuid);
    host.volumes.advance(uuid);
    const { marked } = volume;
    // A repair sends only the marked records. If the former copy lacks earlier ones, it has a gap.
    const hasGap =
      marked !== undefined && marked.file === other.host.volumes.fileOf(uuid) && marked.file.records < marked.after;
    const link = {
      file: { records: hasGap ? marked.file.records : volume.records, durable: 0, sinceMs: null },
      isBroken: false,
    };
    volume.link = link;
    const breakLink = (): void => {
      host.volumes.advance(uuid);
      link.isBroken = world.planted?.links !== "reconnected";
    };
    other.host.links.#servers.set(uuid, breakLink);
    let agedMs = world.scheduler.nowMs;
    const look = (): void => {
      if (volume.link !== link || link.isBroken) return;
      if (volume.marked?.file === link.file && world.scheduler.nowMs >= agedMs + ageEveryMs) {
        agedMs = world.scheduler.nowMs;
        volume.marked.after = link.file.durable = link.file.records;
      }
      if (world.network.isCut(id, other.id)) breakLink();
      world.scheduler.after(lookEveryMs, look);
    };
    look();
    return link;
  }

  #watch(uuid: string, waiting: Waiting): void {
    if (!waiting.isOpen()) return;
    const { host } = this.#node;
    if (host.processes.get(uuid)?.exit !== null) return waiting.failed("it is gone");
    if (host.volumes.fileOf(uuid)?.link?.isBroken !== false) return waiting.done("the link is broken");
    this.#node.later(lookEveryMs, () => this.#watch(uuid, waiting));
  }
}
