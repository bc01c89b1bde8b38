/** Decisions about networks: which ranges they may have, and when they may be deleted. */

import { ipv4Number, ipv4Text, rangeOf } from "../../../../base/ip-address.ts";
import type { WorkerAnswered } from "../../model/commands.ts";
import { accept, refuse, type Decision, type Refused, type Write } from "../../model/decision.ts";
import type { NetworkCommand, NetworkRecord, NetworkSettings } from "../../model/networks/network-record.ts";
import { recordEvent } from "../../state/events.ts";
import { listNetworks } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";

type Create = Extract<NetworkCommand, { kind: "network-create" }>;

const networkLimit = 1_000;
/** A VXLAN id has 24 bits. */
const lastNumber = 2 ** 24 - 1;
const userNetwork = "10.0.2.0/24";
/** Ranges in which hosts cannot have addresses. */
const reservedRanges = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3"];
const defaultRanges = Array.from({ length: 156 }, (_, index) => `10.${100 + index}.0.0/16`);

export function decideNetwork(state: ReplicatedState, command: NetworkCommand): Decision {
  return command.kind === "network-create" ? decideCreate(state, command) : decideDelete(state, command.name);
}

function decideCreate(state: ReplicatedState, command: Create): Decision {
  const { name, project } = command;
  if (state.networks.has(name)) return refuse("ALREADY_EXISTS", "network-exists", name);
  if (name === "user") return refuse("INVALID_ARGUMENT", "network-name-reserved");
  const number = (state.scalars.get("network") ?? 0) + 1;
  if (state.networks.size >= networkLimit || number > lastNumber)
    return refuse("OVERLOADED", "too-many-networks", networkLimit, lastNumber);
  const misfit = kindProblem(command);
  if (misfit !== null) return misfit;
  const others = listNetworks(state);
  const range = command.range ?? defaultRanges.find((one) => !others.some((other) => overlap(one, other.range)));
  if (range === undefined) return refuse("NO_CAPACITY", "no-free-range", name);
  const record: NetworkRecord = { name, number, ...copyOfSettings({ ...command, range }) };
  const problem = rangeProblem(record) ?? poolProblem(record) ?? encryptionProblem(state, record);
  if (problem !== null) return problem;
  const other = others.find((one) => overlap(range, one.range));
  if (other !== undefined) return refuse("CONFLICT", "range-overlaps", range, other.name, other.range);
  if (project !== undefined && !state.projects.has(project)) return refuse("NOT_FOUND", "project-missing", project);
  return written(record, "created", { table: "network", key: name, record }, { ...scalar, record: number });
}

const scalar = { table: "mark", key: "network" } as const;

function decideDelete(state: ReplicatedState, name: string): Decision {
  const network = state.networks.get(name);
  if (network === undefined) return refuse("NOT_FOUND", "network-missing", name);
  const vms = [...(state.networkVms.get(name) ?? [])].sort();
  if (vms.length > 0) return refuse("WRONG_STATE", "network-in-use", name, vms.length, ...vms.slice(0, 5));
  return written(network, "deleted", { table: "network", key: name, record: null });
}

function written({ name, range }: NetworkRecord, what: string, ...writes: readonly Write[]): Decision {
  const event = recordEvent({ kind: "network", what, subject: name, node: null, text: phrase("network-range", range) });
  return accept({ changed: true } satisfies WorkerAnswered, ...writes, event);
}

/** Rows are compared byte by byte, so the fields have a fixed order. */
function copyOfSettings(settings: NetworkSettings): NetworkSettings {
  const { range, internal, encrypted, project, bridge, vlan, pool, gateway, dns } = settings;
  const copies = { pool: pool && { first: pool.first, last: pool.last }, gateway, dns: dns && [...dns] };
  const fields = Object.entries({ internal, encrypted, project, bridge, vlan, ...copies });
  return { range, ...Object.fromEntries(fields.filter(([, value]) => value !== undefined)) };
}

function overlap(one: string, other: string): boolean {
  const left = rangeOf(one);
  const right = rangeOf(other);
  return left.first <= right.last && right.first <= left.last;
}

function kindProblem(command: Create): Refused | null {
  const isPool = command.bridge !== undefined;
  const foreign = isPool ? (["internal", "encrypted"] as const) : (["vlan", "pool", "gateway", "dns"] as const);
  const field = foreign.find((one) => command[one] !== undefined);
  if (field !== undefined) return refuse("INVALID_ARGUMENT", isPool ? "not-for-pools" : "only-for-pools", field);
  const isWhole = !isPool || (command.range !== undefined && command.pool !== undefined);
  return isWhole ? null : refuse("INVALID_ARGUMENT", "pool-incomplete");
}

function rangeProblem({ range, bridge }: NetworkSettings): Refused | null {
  const { address, first, bits } = rangeOf(range);
  // A private network needs addresses for VMs and for workers.
  const mostBits = bridge === undefined ? 28 : 30;
  if (bits < 8 || bits > mostBits) return refuse("INVALID_ARGUMENT", "range-size", range, 8, mostBits);
  if (address !== first) return refuse("INVALID_ARGUMENT", "range-misaligned", range, `${ipv4Text(first)}/${bits}`);
  const reserved = reservedRanges.find((one) => overlap(range, one));
  if (reserved !== undefined) return refuse("INVALID_ARGUMENT", "range-reserved", range, reserved);
  const hidesWayOut = bridge === undefined && overlap(range, userNetwork);
  return hidesWayOut ? refuse("INVALID_ARGUMENT", "range-of-user-network", range, userNetwork) : null;
}

function poolProblem({ range, pool, gateway }: NetworkSettings): Refused | null {
  if (pool === undefined) return null;
  const { first, last } = rangeOf(range);
  const named = [pool.first, pool.last, ...(gateway === undefined ? [] : [gateway])];
  const outside = named.find((address) => ipv4Number(address) <= first || ipv4Number(address) >= last);
  if (outside !== undefined) return refuse("INVALID_ARGUMENT", "not-a-host", outside, range);
  const [from = 0, to = 0, via = 0] = named.map(ipv4Number);
  if (from > to) return refuse("INVALID_ARGUMENT", "pool-reversed", pool.first, pool.last);
  return via >= from && via <= to ? refuse("INVALID_ARGUMENT", "gateway-in-pool", ipv4Text(via)) : null;
}

/** A worker that comes later and cannot encrypt gets no VMs of the network (`overlayProblem`). */
function encryptionProblem(state: ReplicatedState, { name, encrypted }: NetworkRecord): Refused | null {
  if (encrypted !== true) return null;
  for (const node of state.workers.keys()) {
    const { name: worker = node, overlay } = state.workers.get(node) ?? {};
    if (overlay?.noEncryption !== undefined)
      return refuse("WRONG_STATE", "network-unencryptable", name, worker, overlay.noEncryption);
  }
  return null;
}
