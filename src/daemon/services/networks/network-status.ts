/** The state of a private network: each of its workers checks its part, and probes the ways to the others. */

import { UserError } from "../../../base/errors.ts";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import type { ClosedPort, NetworkMember } from "../../../core/state-machine/model/networks/network-plan.ts";
import { type NetworkRecord, overlayProblem } from "../../../core/state-machine/model/networks/network-record.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { textOf } from "../../../core/state-machine/texts/wording.ts";
import { isOverlay, nicsOf, tapOf } from "../../../core/state-machine/model/networks/nic.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import type {
  NetworkStatusRequest,
  NetworkStatusResponse,
  NetworkWorker,
} from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { type NetworkFinding, pathFindings } from "../../../core/worker/network-findings.ts";
import { daemonPortError, membersOf, tunnelPort, vmsIn } from "../../../core/worker/networks.ts";
import type { DialNode } from "../../host/connections.ts";
import type { Encryption } from "../../worker/networks/encryption.ts";
import type { LocalNetworks, NetworkHere } from "../../worker/networks/local-networks.ts";
import { memberTimeOf, requireCluster, type ServiceParts, timeoutOf } from "../service-parts.ts";

export interface NetworkStatusParts extends ServiceParts {
  readonly self: { readonly id: NodeId; readonly name: string };
  readonly dialNode: DialNode;
  readonly networks: Pick<LocalNetworks, "examine">;
  readonly encryption: Pick<Encryption, "keys">;
  readonly localPid: (uuid: string) => number;
}

interface Part extends Pick<NetworkWorker, "pid" | "probes"> {
  readonly findings: readonly Init<NetworkStatusResponse["findings"][number]>[];
}

/** Timeout of the consistent read, after which local state is used. Not applied if the network is unknown here. */
const catchUpMs = 1_000;

export async function networkStatus(
  parts: NetworkStatusParts,
  asked: NetworkStatusRequest,
  context: CallContext,
): Promise<Init<NetworkStatusResponse>> {
  requireCluster(parts);
  const name = parseName(asked.name, "network name");
  const isKnown = parts.groupMember.state.networks.get(name) !== undefined;
  await parts.requests
    .linearize(Math.min(isKnown ? catchUpMs : Infinity, memberTimeOf(context)))
    .catch(ignore("no-quorum"));
  const { state } = parts.groupMember;
  const network = state.networks.get(name);
  if (network === undefined)
    throw new UserError("NOT_FOUND", `there is no network ${name}`, { next: "See `blixard network list`." });
  if (network.bridge !== undefined)
    throw new UserError("WRONG_STATE", `network ${name} is a pool on the bridge ${network.bridge}, which is yours`, {
      next: "`blixard network list` names the workers that lack this bridge.",
    });
  if (asked.onlyHere) {
    const { findings, ...own } = await ownPart(parts, name);
    return { workers: [own], findings };
  }
  const vms = vmsIn(state, name);
  const workers = await Promise.all(
    membersOf(state, network, vms).map(async (member) => ({
      ...member,
      name: state.workers.get(member.node)?.name ?? member.node,
      vms: vms.filter(({ owner }) => owner === member.node).length,
      ...(await partOf(parts, member, name, context)),
    })),
  );
  workers.sort((one, other) => one.name.localeCompare(other.name));
  const paths = pathFindings(workers, { port: tunnelPort(network), isEncrypted: network.encrypted === true });
  const findings = [...absences(parts, network), ...workers.flatMap((worker) => worker.findings), ...paths];
  return { workers: workers.map((worker) => ({ ...worker, probes: [] })), findings };
}

/** A worker that cannot take part has no published ports either. */
function absences({ groupMember: { state } }: NetworkStatusParts, network: NetworkRecord): readonly NetworkFinding[] {
  return state.workers.keys().flatMap((node) => {
    const worker = state.workers.get(node);
    const problem = worker?.drivers.includes("qemu") === true ? overlayProblem(worker, network) : null;
    if (worker === undefined || problem === null) return [];
    const text = `${worker.name} ${textOf(problem, levelOf(state))}`;
    return finding("absent", worker.name, text, "Until that changes, it has no VMs and no ports of this network.");
  });
}

async function partOf(parts: NetworkStatusParts, { node }: NetworkMember, name: string, context: CallContext) {
  if (node === parts.self.id) return ownPart(parts, name);
  const worker = parts.groupMember.state.workers.get(node)?.name ?? node;
  const there = parts.dialNode(node, Math.ceil(timeoutOf(context) * 0.75), context.caller);
  try {
    if (there === null) throw new UserError("UNREACHABLE", "it is not a member of the cluster");
    const { workers, findings } = await there.cluster.networkStatus({ name, onlyHere: true });
    return { pid: workers[0]?.pid ?? 0, probes: workers[0]?.probes ?? [], findings };
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    const text = `${worker} does not answer: ${error.message}`;
    return { pid: 0, probes: [], findings: [finding("worker", worker, text, "See `blixard cluster health`.")] };
  } finally {
    there?.close();
  }
}

async function ownPart(parts: NetworkStatusParts, network: string): Promise<Part> {
  const { name } = parts.self;
  // Only a guest that ran before the check must have its tap.
  const running = vmsIn(parts.groupMember.state, network).filter(
    ({ uuid, observed }) => observed === "running" && parts.localPid(uuid) !== 0,
  );
  const pids = new Map(running.map(({ uuid }) => [uuid, parts.localPid(uuid)]));
  let here: NetworkHere;
  try {
    here = await parts.networks.examine(network);
  } catch (error) {
    const text = `the network does not work on ${name}: ${(error as Error).message}`;
    return { pid: 0, probes: [], findings: [finding("worker", name, text, "The daemon keeps trying.")] };
  }
  const unconnected = new Set(here.unconnected.map(({ tap }) => tap));
  const cutOff = running
    .filter(({ uuid }) => parts.localPid(uuid) === pids.get(uuid))
    .filter(({ spec, uuid }) => nicsOf(spec).some((nic) => isOverlay(nic) && unconnected.has(tapOf(nic, uuid))))
    .map(({ spec }) => spec.name)
    .map((vm) =>
      finding("vm", name, `VM ${vm} has lost its interface on ${name}`, `Run \`blixard vm restart ${vm}\`.`),
    );
  const ports = here.closed.map((port) => portFinding(name, port));
  return { pid: here.pid, probes: [...here.probes], findings: [...ports, ...cutOff, ...keyFindings(parts, network)] };
}

function keyFindings({ groupMember: { state }, self, encryption }: NetworkStatusParts, network: string) {
  const problems = state.networks.get(network)?.encrypted === true ? encryption.keys.problems() : [];
  return problems.map(({ node, problem }): NetworkFinding => {
    const peer = state.workers.get(node)?.name ?? node;
    const text = `${self.name} → ${peer}: there is no new key for the packets: ${problem}`;
    return {
      ...finding("key", self.name, text, `See the log of the daemon of ${peer}. A former key goes on working.`),
      peer,
    };
  });
}

function portFinding(node: string, { protocol, address, port, vm, error }: ClosedPort): NetworkFinding {
  const [why, next] =
    error === "EADDRINUSE"
      ? ["another program has it", "End that program, or publish another port. The port opens when it is free."]
      : error === "EADDRNOTAVAIL"
        ? [`${address} is not an address of this machine`, "Publish it on 0.0.0.0."]
        : [error, error === daemonPortError ? "Publish another port." : "See the log of its daemon."];
  const text = `${protocol === "udp" ? "UDP " : ""}port ${port} of VM ${vm} is not open on ${node}: ${why}`;
  return { ...finding("port", node, text, next), port };
}

function finding(kind: NetworkFinding["kind"], node: string, text: string, next: string): NetworkFinding {
  return { kind, node, peer: "", port: 0, text, next };
}
