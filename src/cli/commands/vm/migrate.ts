import { Flags } from "@oclif/core";
import { nodeFlag, vmArgument, waitFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmChanged } from "../../views/vms/vm-view.ts";
import { awaitColdMove, awaitMoved, isMoving, startWaitMs, staysInPlace } from "../../../client/vms/vm-wait.ts";
import { killWarnings } from "../../../client/vms/stop-time.ts";
import { failedMigrationAdvice } from "../../session/advice.ts";
import { awaitStored, requirePools } from "../../../client/vms/storage-wait.ts";
import { storageFlag } from "../../flags/pool-arguments.ts";

export default class VmMigrate extends DaemonCommand {
  static override summary = "Migrate a VM to another worker or pool, live or with a restart.";
  static override description =
    "The VM is stopped on its worker before it starts on the other one. If no other worker has capacity, it is not stopped. Its disk is copied while it is stopped. With --live, its disk and its memory are sent while it runs, and it pauses only for the last part; if that fails, it stays on its worker. The former worker keeps the old copy of the disk until `volume forget`. With --storage alone, the VM stays on its worker, and is stopped while its disks and snapshots move.";
  static override examples = [
    "<%= config.bin %> vm migrate web",
    "<%= config.bin %> vm migrate web --to n2 --wait",
    "<%= config.bin %> vm migrate web --to n2 --live --wait",
    "<%= config.bin %> vm migrate web --storage fast --wait",
  ];
  static override args = { name: vmArgument };
  static override flags = {
    to: nodeFlag({ description: "The worker to move it to. [default: that of its replica, or the best one]" }),
    live: Flags.boolean({
      description: "Live migration: move the VM and its disk while it runs. If that fails, the VM stays.",
    }),
    storage: storageFlag("The pool to move its disks to. With --live, the VM also moves to another worker."),
    wait: waitFlag,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmMigrate);
    const { name } = args;
    const { wait, live, to = "", storage = "" } = flags;
    const daemon = this.daemon(flags);
    if (storage !== "") await requirePools(daemon);
    const changed = await daemon.write((client, request, options) =>
      client.vm.migrate({ request, name, to, live, storage }, options),
    );
    if (storage !== "" && !isMoving(changed)) {
      const seen = wait ? await awaitStored(this.waitingDaemon(flags, startWaitMs()), name, storage) : changed;
      const done = `${wait ? "has" : "gets"} its disks in pool ${storage}`;
      const notes = [...changed.notes, ...killWarnings([seen.vm], changed.index)];
      return this.print(flags, { ...vmChanged(name, done, seen), notes });
    }
    if (staysInPlace(changed, to)) return this.print(flags, vmChanged(name, "was not moved, because it is", changed));
    if (live) {
      const seen = wait
        ? await awaitMoved(this.waitingDaemon(flags, startWaitMs()), name, changed, failedMigrationAdvice)
        : changed;
      return this.print(
        flags,
        vmChanged(name, wait ? "has migrated live" : "will migrate live", seen, wait ? "to" : "from"),
      );
    }
    if (!wait) return this.print(flags, vmChanged(name, "will move", changed, "from"));
    const seen = await awaitColdMove(this.waitingDaemon(flags, startWaitMs()), name, changed);
    await this.print(flags, {
      ...vmChanged(name, "has moved", seen, "to"),
      notes: killWarnings([seen.vm], changed.index),
    });
  }
}
