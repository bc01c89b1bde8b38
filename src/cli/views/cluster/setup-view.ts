/** The answer of `init` and `join`: what was chosen, and what to do next. */

import type { NodeStatusResponse, WorkerView } from "../../../transport/messages.generated.ts";
import { formatMebibytes } from "../../../client/values/size.ts";
import type { Answer } from "../../terminal/answer.ts";

export interface MachineSetup {
  readonly status: NodeStatusResponse;
  /** Whether the address of the node is on loopback, or resolves to that here. */
  readonly isOnLoopback?: boolean;
  /** Null if the daemon ran already. */
  readonly startedBy: "systemd" | "command" | null;
  readonly file: string | null;
  /** Null if the node was a member already. */
  readonly entered: "founded" | "joined" | null;
  readonly worker: WorkerView | null;
  /** The worker is new. */
  readonly isRegistered: boolean;
  readonly hasNewDataAddress: boolean;
  readonly warnings: readonly string[];
}

const validateStep = ["blixard cluster validate", "test the machines with small guests"] as const;

const firstSteps = [
  ["blixard vm create box --image debian:13 --wait", "create a VM"],
  ["blixard vm ssh box", "log in to it"],
  ["blixard cluster token n2", "add a machine"],
  validateStep,
] as const;

const loginStep = ["blixard user add anna --role admin", "get a link that logs you in to the console"] as const;

export function machineSetUp(setup: MachineSetup): Answer {
  const { status, startedBy, file, entered, worker, isRegistered, warnings } = setup;
  const { name, nodeId, clusterId, address, dataDir } = status;
  const members = status.groups[0]?.members ?? [];
  const role = members.find(({ id }) => id === nodeId)?.role ?? "learner";
  const web = status.web?.url || null;
  const changed = startedBy !== null || entered !== null || isRegistered || setup.hasNewDataAddress;
  const unchanged = `${name} is a member of its cluster already${changed ? "" : "; nothing was changed"}`;
  const headline =
    entered === null ? unchanged : `${name} has ${entered === "founded" ? "created a" : "joined the"} cluster`;
  const fields = [
    ["name", name],
    ["address", setup.isOnLoopback === true ? `${address} (other machines cannot reach it)` : address],
    ...(web === null ? [] : [["console", web]]),
    ["data", dataDir],
    ...(file === null ? [] : [["settings", file]]),
    ...(startedBy === null ? [] : [["daemon", daemonTexts[startedBy]]]),
    ["role", `${role}, ${worker === null ? "a witness without VMs" : offerOf(worker)}`],
  ];
  const steps = (members.length > 1 ? [validateStep] : [...(web === null ? [] : [loginStep]), ...firstSteps]).map(
    ([command, purpose]) => `  ${command.padEnd(48)}# ${purpose}`,
  );
  const hasTwoVoters = members.filter((member) => member.role.startsWith("voter")).length === 2;
  const third =
    "a cluster of two voters stops when either fails; add a third machine, if need be with `join --witness`";
  return {
    json: {
      name,
      nodeId,
      clusterId,
      address,
      dataDir,
      role,
      worker,
      startedBy,
      settingsFile: file,
      web,
      changed,
      warnings,
    },
    notes: hasTwoVoters ? [third] : [],
    text: () =>
      [
        headline,
        ...fields.map(([label = "", value]) => `  ${label.padEnd(10)}${value}`),
        "",
        "Next steps:",
        ...steps,
      ].join("\n"),
  };
}

const daemonTexts = {
  systemd: "started by systemd, also at each boot",
  command: "started in the background; after a reboot, repeat this command",
} as const;

function offerOf({ cpus, memoryMib, diskMib }: WorkerView): string {
  const processors = `${cpus} ${cpus === 1 ? "CPU" : "CPUs"}`;
  return `worker with ${processors}, ${formatMebibytes(memoryMib)} memory, ${formatMebibytes(diskMib)} disk for VMs`;
}
