/** The drivers of the driver contract, for its tests and for the process that takes the place of a daemon. */

import { existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import type { DriverName } from "../../../src/core/state-machine/model/records.ts";
import type { VmDriver } from "../../../src/drivers/driver.ts";
import { processDriver } from "../../../src/drivers/process-driver.ts";
import { qemuDriver } from "../../../src/drivers/qemu/qemu-driver.ts";
import { runnerDriver } from "../../../src/drivers/runner-driver.ts";

/** Makes the driver `name`. Its guests receive `words` as arguments. */
export function makeDriver(name: DriverName, cacheDirectory: string, words: readonly string[]): VmDriver {
  const guestArguments = words.map((it) => `blixard.test=${it}`);
  if (name === "runner")
    return runnerDriver({
      runnersDirectory: makeRunners(join(cacheDirectory, words.join("-") || "plain"), guestArguments),
    });
  return name === "qemu" ? qemuDriver({ cacheDirectory, guestArguments }) : processDriver({ guestArguments });
}

/**
 * Makes a directory with one runner, `default`, behind a link `current` as in microvm.nix. Its guest is that of the
 * process driver. The shell replaces itself by the guest (exec), as real runners do with a hypervisor.
 */
function makeRunners(directory: string, guestArguments: readonly string[]): string {
  const runner = join(directory, "store", "runner-1");
  if (existsSync(runner)) return join(directory, "runners");
  mkdirSync(join(runner, "bin"), { recursive: true });
  mkdirSync(join(runner, "share/blixard"), { recursive: true });
  const guest = fileURLToPath(new URL("../../../src/drivers/process-guest.ts", import.meta.url));
  const words = ["--input-type=module", "-", "-name", '"$BLIXARD_VM_NAME"', ...guestArguments].join(" ");
  const run = `#!/bin/sh\nexec '${process.execPath}' ${words} < '${guest}'\n`;
  const shutdown =
    '#!/bin/sh\nkill -TERM "$BLIXARD_VM_PID"\nwhile kill -0 "$BLIXARD_VM_PID" 2>/dev/null; do sleep 0.05; done\n';
  writeFileSync(join(runner, "bin/microvm-run"), run, { mode: 0o700 });
  writeFileSync(join(runner, "bin/microvm-shutdown"), shutdown, { mode: 0o700 });
  writeFileSync(join(runner, "share/blixard/ready-line"), "blixard-guest: ready\n");
  mkdirSync(join(directory, "runners/default"), { recursive: true });
  symlinkSync(runner, join(directory, "runners/default/current"));
  return join(directory, "runners");
}
