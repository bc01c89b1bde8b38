/** Links between simulated guests and the second copies of their volumes. They outlive daemons, as real ones do. */

import type { Request } from "../../worker/vms/event.ts";
import { mayFill } from "../../worker/vms/second-copy.ts";
import type { Waiting } from "./virtual-vms.ts";
import type { GuestVolume } from "./guest-volumes.ts";
import type { SimulatedNode } from "./node.ts";

const fillMs = { least: 20, most: 600 };
const lookEveryMs = 20;

type LinkRequest = Extract<Request, { kind: "link-copy" | "watch-link" | "unlink-copy" }>;

export function isAboutLink(request: Request): request is LinkRequest {
  return request.kind === "link-copy" || request.kind === "watch-link" || request.kind === "unlink-copy";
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
  #link({ uuid, to, since }: Extract<Request, { kind: "link-copy" }>, { done, failed, isOpen }: Waiting): void {
    const node = this.#node;
    const { network, nodes, planted } = node.world;
    const [other, process] = [nodes.get(to), node.host.processes.get(uuid)];
    const step = (then: (other: SimulatedNode, volume: GuestVolume) => void): void =>
      node.later(node.chance.between(fillMs.least, fillMs.most), () => {
        if (!isOpen()) return;
        const [machine, volume] = [other?.state === "up" && other.replica?.machine, node.host.volumes.fileOf(uuid)];
        if (!other || !machine || network.isCut(node.id, to)) return failed("no answer");
        if (process?.exit !== null || volume === undefined) return failed("it is gone");
        return mayFill(machine, to, { uuid, owner: node.id, since }) ? then(other, volume) : failed("refused");
      });
    step((other, volume) => {
      const link = this.#connect(uuid, volume, other);
      step(() => {
        if (link.isBroken) return failed("the link is broken");
        node.host.volumes.advance(uuid);
        if (planted?.links !== "not-synced") link.file.durable = link.file.records;
        other.host.volumes.place(uuid, link.file);
        done();
      });
    });
  }

  #connect(uuid: string, volume: GuestVolume, other: SimulatedNode): NonNullable<GuestVolume["link"]> {
    const { host, world, id } = this.#node;
    other.host.links.endServer(uuid);
    host.volumes.advance(uuid);
    const link = { file: { records: volume.records, durable: 0, sinceMs: null }, isBroken: false };
    volume.link = link;
    const breakLink = (): void => {
      host.volumes.advance(uuid);
      link.isBroken = world.planted?.links !== "reconnected";
    };
    other.host.links.#servers.set(uuid, breakLink);
    const look = (): void => {
      if (volume.link !== link || link.isBroken) return;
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
