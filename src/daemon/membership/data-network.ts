/**
 * The data network: this daemon listens at its data address, too, and chooses for each other node which network bulk
 * data takes. Nothing else goes there, so its failure costs no lease.
 *
 * A *probe* is a call by TLS with several full packets. So it also finds another node at that address, and a switch
 * that drops jumbo frames. If a probe fails while the first address answers, the data takes a *detour* over the first
 * network. Detours are reported to the log, where they are a trouble of the node. A replica returns from its detour
 * while it stays in sync (`copy-links.ts`).
 */

import { isUnspecified } from "../../base/loopback-address.ts";
import { ignore, logUnexpected, succeeds } from "../../base/os/expected-errors.ts";
import { ownCommitMs } from "../../base/time-limits.ts";
import type { NodeId } from "../../core/state-machine/model/records.ts";
import { parseAddress } from "../../transport/address.ts";
import type { Security } from "../../transport/access/security.ts";
import type { Connection } from "../../transport/client.ts";
import type { RunningServer } from "../../transport/server.ts";
import { type DataRoutes, dial } from "../host/connections.ts";
import type { Ports } from "../host/daemon-ports.ts";
import { tryCall } from "../host/member-call.ts";
import { oneTimeEnvelope } from "../requests/one-time-envelope.ts";

export interface DataNetworkParts extends Ports<"self" | "state" | "requests" | "dialNode" | "clock" | "log"> {
  readonly security: Security;
  /** The first address, at which the daemon listens. */
  readonly listen: string;
  readonly server: () => Pick<RunningServer, "bindData">;
}

interface Route {
  readonly address: string;
  /** `silent`: neither address answers. Absent: no probe has ended. */
  found?: "works" | "fails" | "silent";
  probedMs: number;
  probe?: Promise<void> | undefined;
  avoidedUntilMs: number;
}

const lookEveryMs = 5_000;
const probeMs = 5_000;
/** Bounds the TLS handshakes of a large cluster. */
const probesPerLook = 16;
/** A transfer relies on a probe of this age. */
const freshMs = 1_000;
/** A link that has failed must work for so long before it is used again. */
const calmMs = 15_000;
/** No probe shows that the ports for replicas are open again. */
const blockedMs = 300_000;
const padding = new Uint8Array(32 * 1024);

export class DataNetwork implements DataRoutes {
  readonly #parts: DataNetworkParts;
  readonly #routes = new Map<NodeId, Route>();
  /** The worker of the replica of each link that is not on the data network. */
  readonly #linkDetours = new Map<string, NodeId>();
  #bound: { readonly address: string; readonly close: () => void } | undefined;
  /** The data address and the detours of the latest look. */
  #seen: { readonly address?: string | undefined; readonly detours: readonly NodeId[] } = { detours: [] };
  #lookAtMs = 0;
  #isLooking = false;

  constructor(parts: DataNetworkParts) {
    this.#parts = parts;
  }

  get ownHost(): string | undefined {
    return this.#bound && parseAddress(this.#bound.address).host;
  }

  /** Must be called periodically. */
  maintain(): void {
    const { clock, self } = this.#parts;
    const address = this.#addressOf(self);
    if (this.#isLooking || (clock() < this.#lookAtMs && address === this.#seen.address)) return;
    this.#isLooking = true;
    this.#lookAtMs = clock() + lookEveryMs;
    void this.#look(address)
      .catch(logUnexpected)
      .finally(() => (this.#isLooking = false));
  }

  /** While the link is known to fail, no transfer waits for a probe. */
  async reaches(node: NodeId): Promise<boolean> {
    const route = this.#routeTo(node);
    if (route === undefined) return false;
    if (route.found !== "fails" && this.#parts.clock() - route.probedMs > freshMs) await this.#probe(node, route);
    return this.#isUsable(route);
  }

  async dial(node: NodeId, timeoutMs: number): Promise<Connection | null> {
    return (await this.reaches(node)) ? this.dialOnly(node, timeoutMs) : this.#parts.dialNode(node, timeoutMs);
  }

  /** Returns null unless both nodes have a data address. */
  dialOnly(node: NodeId, timeoutMs: number): Connection | null {
    const route = this.#routeTo(node);
    return route === undefined ? null : dial(route.address, timeoutMs, this.#parts.security, node);
  }

  betterHost(link: { readonly uuid: string; readonly host: string }, node: NodeId, firstHost: string): string | null {
    const route = this.#routeTo(node);
    const wanted = route === undefined ? firstHost : parseAddress(route.address).host;
    if (route === undefined || wanted === link.host) this.forgetLink(link.uuid);
    else this.#linkDetours.set(link.uuid, node);
    return wanted !== link.host && (route === undefined || this.#isUsable(route)) ? wanted : null;
  }

  forgetLink(uuid: string): void {
    this.#linkDetours.delete(uuid);
  }

  noteBlocked(host: string): void {
    for (const route of this.#routes.values())
      if (parseAddress(route.address).host === host) route.avoidedUntilMs = this.#parts.clock() + blockedMs;
  }

  #addressOf(node: NodeId): string | undefined {
    return this.#parts.state().dataAddresses.get(node)?.address;
  }

  #routeTo(node: NodeId): Route | undefined {
    const { self } = this.#parts;
    const address = node === self || this.#addressOf(self) === undefined ? undefined : this.#addressOf(node);
    if (address === undefined) this.#routes.delete(node);
    else if (this.#routes.get(node)?.address !== address)
      this.#routes.set(node, { address, probedMs: -Infinity, avoidedUntilMs: 0 });
    return this.#routes.get(node);
  }

  #isUsable({ found, avoidedUntilMs }: Route): boolean {
    return found === "works" && this.#parts.clock() >= avoidedUntilMs;
  }

  #probe(node: NodeId, route: Route): Promise<void> {
    const { dialNode, clock, log } = this.#parts;
    const answers = async (peer: Connection | null): Promise<boolean> =>
      (await tryCall(peer, ({ vm }) => vm.linkCopy({ step: "catch-up", padding }))) !== null;
    const probe = async (): Promise<void> => {
      const works = await answers(this.dialOnly(node, probeMs));
      const found = works ? "works" : (await answers(dialNode(node, probeMs))) ? "fails" : "silent";
      if (found === "fails" && route.found !== "fails") log.warn("a data address does not answer", { peer: node });
      // The first probe may come before the other node has opened its port.
      if (found === "fails" && route.found !== undefined)
        route.avoidedUntilMs = Math.max(route.avoidedUntilMs, clock() + calmMs);
      Object.assign(route, { found, probedMs: clock() });
    };
    return (route.probe ??= probe().finally(() => (route.probe = undefined)));
  }

  async #look(address: string | undefined): Promise<void> {
    const { state, self, requests, clock } = this.#parts;
    const before = this.#seen.detours;
    this.#seen = { address, detours: [] };
    if (this.#bound?.address !== address) await this.#listenAt(address);
    for (const node of [...this.#routes.keys(), ...state().dataAddresses.keys()]) this.#routeTo(node);
    if (address === undefined) return;
    const routes = [...this.#routes].sort(([, one], [, other]) => one.probedMs - other.probedMs || 0);
    for (const [node, route] of routes.slice(0, probesPerLook)) this.#probe(node, route).catch(logUnexpected);
    const linked = new Set(this.#linkDetours.values());
    const isDetour = ([node, { found, avoidedUntilMs }]: [NodeId, Route]): boolean =>
      found !== "silent" && (found === "fails" || clock() < avoidedUntilMs || linked.has(node));
    this.#seen = { address, detours: routes.filter(isDetour).map(([node]) => node) };
    // A detour that has ended by the next look is no trouble.
    const detours = this.#seen.detours.filter((node) => before.includes(node)).sort();
    const record = {
      address,
      ...(detours.length > 0 && { detours }),
      ...(this.#bound === undefined && { isUnbound: true as const }),
    };
    if (JSON.stringify(state().dataAddresses.get(self)) === JSON.stringify(record)) return;
    const report = oneTimeEnvelope({ kind: "data-report", node: self, ...record });
    await requests.execute(report, ownCommitMs).catch(ignore("UserError")); // the next look repeats it
  }

  /** Connections at a former address go on. A failure is repeated by the next look: the interface may come late. */
  async #listenAt(address: string | undefined): Promise<void> {
    const { server, listen } = this.#parts;
    this.#bound?.close();
    this.#bound = undefined;
    if (address === undefined) return;
    const first = parseAddress(listen, 0);
    const isCovered = isUnspecified(first.host) && first.port === parseAddress(address).port;
    const binding = isCovered ? Promise.resolve(() => undefined) : server().bindData(address);
    if (await succeeds(binding, "UserError")) this.#bound = { address, close: await binding };
  }
}
