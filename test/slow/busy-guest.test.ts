/**
 * A guest that changes its memory faster than the daemons carry it arrives (row V5). Without KVM, only QEMU 9 and newer
 * repeat pages, so the test needs such a one here or in BLIXARD_OTHER_ROOT.
 */

import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { steadyVms } from "../system/support/cluster.ts";
import { missingRoot, otherQemu } from "../system/support/other-qemu.ts";
import { blixard, succeeded } from "../system/support/program.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";
import { useRun } from "../system/support/run.ts";

const program = "qemu-system-x86_64";
const run = useRun();

function majorOf([file = "", ...argv]: readonly string[]): number {
  return Number(/version (\d+)/.exec(execFileSync(file, [...argv, "--version"], { encoding: "utf8" }))?.[1]);
}

/** Returns the command of a QEMU of release 9 or later: that of this machine, or that of the other root. */
function findNewQemu(): readonly string[] | undefined {
  if (missingForQemu() !== null) return undefined;
  const candidates = missingRoot() === null ? [[program], otherQemu()] : [[program]];
  return candidates.find((words) => majorOf(words) >= 9);
}

const qemu = findNewQemu();

test.skipIf(qemu === undefined)(
  "a busy guest is slowed down until it arrives, and --wait shows that (needs QEMU 9)",
  async () => {
    const directory = join(run.directory, "qemu");
    mkdirSync(directory);
    const script = `#!/bin/sh\nexec ${qemu!.map((word) => `'${word}'`).join(" ")} "$@"\n`;
    if (qemu![0] !== program) writeFileSync(join(directory, program), script, { mode: 0o755 });
    const cluster = await run.cluster(2, {
      ...steadyVms,
      environment: { PATH: `${directory}:${process.env["PATH"]}` },
    });
    await cluster.work();
    const inGuest = async (command: string): Promise<string> =>
      succeeded(await cluster.any.cli(["vm", "exec", "busy", "--timeout", "120s", "--", "sh", "-c", command])).stdout;
    await cluster.any.json(["vm", "create", "busy", "--node", "n1", "--memory", "256", "--wait"]);
    const sum = await inGuest("dd if=/dev/urandom of=/tmp/kept bs=1M count=4 2>/dev/null; md5sum /tmp/kept");
    const copies = "for at in $(seq 0 15); do dd if=/tmp/kept of=/tmp/busy bs=4M seek=$at conv=notrunc; done";
    await inGuest(`while :; do ${copies}; done >/dev/null 2>&1 &`);
    const move = ["vm", "migrate", "busy", "--live", "--wait"];
    const { stderr } = succeeded(await blixard([...move, "--addr", cluster.any.address], { deadlineMs: 900_000 }));
    expect(stderr).toMatch(/\d+ of 256 MiB of memory left to send in pass \d+; the guest is slowed down by \d+ %/);
    expect([(await cluster.vm("busy")).ownerName, await inGuest("md5sum /tmp/kept")]).toEqual(["n2", sum]);
  },
  1_200_000,
);
