/** The parts of confinement that need neither root nor systemd (row Y8). */

import { execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import { withOrdinaryOomScore } from "../../../src/base/os/oom-score.ts";
import { rightsObstacle } from "../../../src/drivers/confinement/confinement-support.ts";
import { driverError } from "../../../src/drivers/end-reason.ts";
import { readTail, tailBytes } from "../../../src/drivers/log-tail.ts";
import { hasCopyFailed } from "../../../src/drivers/qemu/links/link-events.ts";
import { isExiting } from "../../../src/drivers/qemu/recorded-state.ts";
import { scopeCommand, serviceIn } from "../../../src/drivers/vm-scope.ts";

const everyId = "         0          0 4294967295\n";
const root = { status: "Uid:\t0\t0\t0\t0\nCapEff:\t000001ffffffffff\n", uidMap: everyId, gidMap: everyId };

test.for([
  ["root", {}, null],
  ["another user", { status: "Uid:\t1000\t1000\t1000\t1000\n" }, "the daemon does not run as root"],
  ["root of Docker", { status: "Uid:\t0\t0\t0\t0\nCapEff:\t00000000a80425fb\n" }, "the daemon lacks CAP_SYS_PTRACE"],
  ["few uids", { uidMap: "0 100000 65536\n" }, expect.stringContaining("lacks the ids 2100000000 to")],
  ["few gids", { gidMap: "0 100000 65536\n" }, expect.stringContaining("lacks the ids 2100000000 to")],
] as const)("a daemon of %s says whether it can confine", ([, change, obstacle]) => {
  expect(rightsObstacle({ ...root, ...change })).toEqual(obstacle);
});

test.for([
  ["0::/system.slice/blixard.service\n", "blixard.service"],
  ["1:name=systemd:/system.slice/node@2.service\n0::/\n", "node@2.service"],
  ["0::/user.slice/user-0.slice/user@0.service/app.slice/blixard.service\n", null],
  ["9:name=systemd:/\n0::/system.slice/blixard.service\n", "blixard.service"],
  ["0::/init.scope\n", null],
] as const)("the service of the cgroups %j is %s", ([cgroups, service]) => {
  expect(serviceIn(cgroups)).toBe(service);
});

test("a scope has a weight that systemd accepts, and its arguments stay as they are", () => {
  const command = (mayExpand: boolean) =>
    scopeCommand({ service: "blixard.service", mayExpand }, "vm.scope", { name: "db" as Name, cpus: 128 });
  expect(command(true)).toEqual(expect.arrayContaining(["--property=CPUWeight=10000", "--expand-environment=no"]));
  expect(command(false).join()).not.toContain("expand");
});

test("only a protected process resets the OOM score of its programs, whose arguments stay as they are", () => {
  const command = ["printf", "%s|", "$HOME", "a b"];
  for (const score of [0, 200]) expect(withOrdinaryOomScore(command, score)).toEqual(command);
  const [file = "", ...args] = withOrdinaryOomScore(command, -900);
  expect(args.join(" ")).toContain("oom_score_adj");
  expect(execFileSync(file, args, { encoding: "utf8", stdio: "pipe" })).toBe("$HOME|a b|");
});

test("only the end of a huge log is read, and a failure of the copy may lie before it", async () => {
  const dir = { path: mkdtempSync(join(tmpdir(), "blixard-tail-")) };
  onTestFinished(() => rmSync(dir.path, { recursive: true }));
  const link = { path: join(dir.path, "link") };
  mkdirSync(link.path);
  writeFileSync(join(link.path, "link.json"), "{}");
  const event = `{"timestamp": {"seconds": ${Math.ceil(Date.now() / 1_000) + 60}, "microseconds": 0}, "event": "SHUTDOWN"}\n`;
  writeFileSync(join(dir.path, "events.out"), event);
  expect(await hasCopyFailed(dir, link)).toBe(false);
  for (const [name, last] of Object.entries({ "events.out": event, "driver.log": "the reason\n" })) {
    writeFileSync(join(dir.path, name), "");
    truncateSync(join(dir.path, name), 1_000 * tailBytes);
    appendFileSync(join(dir.path, name), `\n${last}`);
  }
  expect(await readTail(dir, "events.out")).toEqual({ text: event, isWhole: false });
  expect([await isExiting(dir), await hasCopyFailed(dir, link)]).toEqual([true, true]);
  expect(await driverError(dir)).toBe("the reason");
});
