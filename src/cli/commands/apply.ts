import { Args, Flags } from "@oclif/core";
import { applyPlan, changesIn, planCluster, requireRole } from "../../client/apply/cluster-plan.ts";
import { keyInFile, requireKeyReader } from "../../client/apply/new-key.ts";
import { resourceKinds } from "../../client/apply/resource-kinds.ts";
import { scheduleSecrets } from "../../client/apply/schedules.ts";
import { authorizedKeys } from "../../client/apply/workloads.ts";
import { DaemonCommand } from "../session/command.ts";
import { confirmAtTerminal, yesFlag } from "../terminal/confirm.ts";
import { plain } from "../terminal/paint.ts";
import { readClusterFile, type WantedItem } from "../../client/apply/cluster-file.ts";
import { serviceFlags, serviceSpecOf, type ServiceFlags } from "./service/start.ts";
import VmCreate, { specOf, type VmFlags } from "./vm/create.ts";
import { parseName } from "../../client/values/name.ts";
import { requireInForce } from "../../client/apply/planned-change.ts";
import { changesMade } from "../views/apply-view.ts";
import type { VmCreateRequest } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";

const { wait: _wait, ...createFlags } = VmCreate.flags;

/** The settings of a VM in a file. */
export const vmFlags = {
  ...createFlags,
  "former-name": Flags.custom<string>({ parse: async (text) => parseName(text, "VM") })(),
  [authorizedKeys]: Flags.string({ multiple: true, multipleNonGreedy: true }),
};

export default class Apply extends DaemonCommand {
  static override summary = "Create and update VMs, networks and other objects from a YAML file.";
  static override description =
    "The file can have projects, networks, images, VMs, services and backup schedules. The command shows the differences, and asks for confirmation at a terminal. It creates what is missing, changes settings as `vm set` does, and says what waits for the next start. It starts or stops a VM if the file has `start` for it. What the file does not name stays as it is; nothing is deleted. A repeated run changes nothing. Each setting has the name of a flag of the command that creates the object.";
  static override examples = ["<%= config.bin %> apply cluster.yaml", "<%= config.bin %> apply cluster.yaml --dry-run"];
  static override args = { file: Args.string({ required: true, description: "YAML file; see `blixard export`." }) };
  static override flags = {
    "dry-run": Flags.boolean({ description: "Only show the differences." }),
    "new-key-file": Flags.string({
      description:
        "Write the recovery key of newly encrypted schedules to this file, and do not print it. If the file exists, its key is used.",
      helpValue: "FILE",
    }),
    yes: yesFlag,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(Apply);
    const items = await readItems(args.file);
    const daemon = this.daemon(flags);
    const notify = (line: string) => this.notify(line);
    const plan = await planCluster(daemon, items, requestOf, notify);
    const changes = changesIn(plan);
    const isOpen = changes.some(({ action }) => action !== "none");
    if (flags["dry-run"] || !isOpen) {
      await this.print(flags, changesMade(changes, false));
      return flags["dry-run"] ? undefined : requireInForce(changes);
    }
    requireRole(plan);
    const keyFile = flags["new-key-file"];
    requireKeyReader(plan, keyFile, process.stderr.isTTY === true);
    const shown = changesMade(changes, false).text(plain);
    await confirmAtTerminal(flags, "apply", `these changes are made:\n${shown}\n`);
    const newKey = keyInFile(plan, keyFile);
    if (newKey !== undefined) notify(`${keyFile} has the recovery key ${newKey.id}; keep a copy outside the cluster`);
    const made = await applyPlan(daemon, plan, notify, newKey);
    await this.print(flags, changesMade(made, true));
    requireInForce(made);
  }
}

export function readItems(path: string): Promise<readonly WantedItem[]> {
  const resources = Object.fromEntries(Object.entries(resourceKinds).map(([kind, { flags }]) => [kind, flags]));
  return readClusterFile(path, { ...resources, vm: vmFlags, service: serviceFlags }, { schedule: scheduleSecrets });
}

export function requestOf({ kind, name, flags, command }: WantedItem): Init<VmCreateRequest> {
  return kind === "vm"
    ? specOf(name, flags as unknown as VmFlags)
    : serviceSpecOf(name, flags as unknown as ServiceFlags, command);
}
