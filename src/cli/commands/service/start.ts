import type { Interfaces } from "@oclif/core";
import { nodeFlag, programFlags, serviceArgument, waitFlag, wordsBehind } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { lifeFlags, lifeOf, restartFlag } from "../../../client/settings/life-flags.ts";
import { placementFlags, placementOf } from "../../../client/settings/placement-flags.ts";
import { serviceChanged } from "../../views/vms/service-view.ts";
import type { VmCreateRequest } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import { changeVm } from "../../../client/vms/vm-wait.ts";
import { projectFlag } from "../../../client/settings/project-flags.ts";

/** The flags that describe a service. */
export const serviceFlags = {
  ...programFlags,
  node: nodeFlag({ description: "Worker to place it on, by name or id." }),
  restart: restartFlag({ description: "Restart policy.", default: "on-failure" }),
  ...lifeFlags,
  ...placementFlags,
  project: projectFlag,
};

export type ServiceFlags = Interfaces.InferredFlags<typeof serviceFlags>;

/** Builds the request from the flags. Without a program, an existing service starts. */
export function serviceSpecOf(name: string, flags: ServiceFlags, argv: readonly string[]): Init<VmCreateRequest> {
  const { env, cwd = "", cpus, memory: memoryMib, node = "", project = "" } = flags;
  const run = argv.length === 0 ? null : { argv, env, cwd };
  return { name, run, cpus, memoryMib, node, project, ...lifeOf(flags), ...placementOf(flags) };
}

export default class ServiceStart extends DaemonCommand {
  static override summary = "Start a service: a program that a worker runs and supervises.";
  static override description =
    "With a program after `--`, creates a service and starts it on a worker. Without one, starts an existing service. It counts as running after one second. `service logs` shows its output. The program is not isolated from the worker.";
  static override examples = [
    "<%= config.bin %> service start web --wait -- python3 -m http.server 8000",
    "<%= config.bin %> service start api --env PORT=8080 --cwd /srv/api --restart always --health http:8080/ready -- /srv/api/bin/serve",
    "<%= config.bin %> service start web",
  ];
  static override usage = "service start NAME [FLAGS] [-- PROGRAM [ARGUMENT...]]";
  static override args = { name: serviceArgument };
  static override strict = false;
  static override flags = { ...serviceFlags, wait: waitFlag };

  override async run(): Promise<void> {
    const { args, flags, raw } = await this.parse(ServiceStart);
    const { name } = args;
    const { wait } = flags;
    const spec = serviceSpecOf(name, flags, wordsBehind(raw, 1));
    const seen = await changeVm(
      this.daemon(flags),
      `service/${name}`,
      wait ? "running" : null,
      (client, request, options) => client.service.start({ ...spec, request }, options),
    );
    const done = wait ? "started" : "will start";
    await this.print(flags, serviceChanged(name, seen.isUnchanged ? "is running" : done, seen));
  }
}
