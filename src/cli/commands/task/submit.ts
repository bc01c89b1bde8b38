import { randomUUID } from "node:crypto";
import { Flags } from "@oclif/core";
import { nodeFlag, programFlags, wordsBehind } from "../../flags/arguments.ts";
import { durationFlag } from "../../../client/settings/value-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { parseName, parseUuid, parseWholeNumber } from "../../../client/values/name.ts";
import { placementFlags, placementOf } from "../../../client/settings/placement-flags.ts";
import { expectCompleted, taskChanged } from "../../views/vms/task-view.ts";
import { awaitTask } from "../../../client/vms/task-wait.ts";
import { UserError } from "../../../base/errors.ts";
import { projectFlag } from "../../../client/settings/project-flags.ts";

export default class TaskSubmit extends DaemonCommand {
  static override summary = "Submit a task: a program that a worker runs to completion.";
  static override description =
    "After an attempt that fails, exceeds its time limit or loses its worker, the next one starts, on another worker if there is one. Two attempts never run at the same time. With --attempts 1 the task runs at most once. Without capacity on any worker it waits. With --wait, the exit status is 0 if the task completed and 1 otherwise.";
  static override examples = [
    "<%= config.bin %> task submit --wait -- make -C /srv/app all",
    "<%= config.bin %> task submit --name report --attempts 1 --time-limit 10m --env DAY=monday -- /usr/local/bin/report",
  ];
  static override usage = "task submit [FLAGS] -- PROGRAM [ARGUMENT...]";
  static override strict = false;
  static override flags = {
    name: Flags.custom<string>({ parse: async (text) => parseName(text, "task") })({
      description: "Name of the task. [default: t- and the first characters of the request id]",
      helpValue: "NAME",
    }),
    ...programFlags,
    "time-limit": durationFlag({ description: "Time limit of each attempt. [default: 1h]" }),
    attempts: Flags.custom<number>({ parse: async (text) => parseWholeNumber(text, "a number of attempts", 1, 1_000) })(
      {
        description: "Maximum number of attempts.",
        default: 3,
        helpValue: "N",
      },
    ),
    "retry-backoff": durationFlag({
      description: "Delay before the second attempt. It doubles each time. [default: 1s]",
    }),
    "request-id": Flags.custom<string>({ parse: async (text) => parseUuid(text, "the request id") })({
      description: "Id of the request. A script that repeats the command with the same id creates no second task.",
      helpValue: "UUID",
    }),
    node: nodeFlag({ description: "Worker to run it on first, by name or id." }),
    ...placementFlags,
    project: projectFlag,
    wait: Flags.boolean({ description: "Wait until the task has ended, with progress on stderr.", allowNo: true }),
  };

  override async run(): Promise<void> {
    const { flags, raw } = await this.parse(TaskSubmit);
    const argv = wordsBehind(raw, 0);
    if (argv.length === 0)
      throw new UserError("INVALID_ARGUMENT", "no program is named", {
        next: "For example: blixard task submit -- make all",
      });
    const {
      env,
      cwd = "",
      cpus,
      memory: memoryMib,
      node = "",
      attempts,
      "time-limit": taskTimeoutMs = 0,
      "retry-backoff": restartBackoffMs = 0,
    } = flags;
    const id = flags["request-id"] ?? randomUUID();
    const name = flags.name ?? `t-${id.slice(0, 8)}`;
    const retries = {
      restart: attempts === 1 ? "" : "on-failure",
      restartLimit: attempts === 1 ? 0 : attempts - 1,
      restartBackoffMs,
    };
    const spec = {
      name,
      run: { argv, env, cwd },
      cpus,
      memoryMib,
      node,
      taskTimeoutMs,
      project: flags.project ?? "",
      ...retries,
      ...placementOf(flags),
    };
    const daemon = this.daemon(flags);
    const submitted = await daemon.write(
      (client, request, options) => client.task.submit({ ...spec, request }, options),
      { client: id },
    );
    if (!flags.wait) return this.print(flags, taskChanged(name, "submitted", submitted));
    // The time limits of all attempts, and some time to find a worker.
    const longestMs = attempts * (taskTimeoutMs || 3_600_000) + 300_000;
    const ended = await awaitTask(this.waitingDaemon(flags, longestMs), name);
    if (ended.vm !== null) expectCompleted(ended.vm);
    await this.print(flags, taskChanged(name, "has ended", ended));
  }
}
