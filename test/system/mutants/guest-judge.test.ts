/** The judge of real mutants can fail. Here the test itself does each harm to a guest in QEMU, without any daemon. */

import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { DamageSite, diskFile, missingForSite } from "../../chaos/damage-site.ts";
import { markingDisk } from "../../chaos/marking-guest.ts";
import { eventually } from "../support/eventually.ts";
import type { TestNode } from "../support/test-node.ts";
import { GuestJudge, SymptomFound } from "./guest-judge.ts";

const missing = missingForSite();
const waitMs = 90_000;

describe.skipIf(missing !== null)("the judge", () => {
  let site: DamageSite;
  let judge: GuestJudge;
  let n1: TestNode;
  let guest: ChildProcess;

  const directoryOn = ({ dataDir }: TestNode): string => join(dataDir, "vm");
  const diskOn = (node: TestNode): string => join(directoryOn(node), diskFile);

  function boot(node: TestNode, disk: Buffer): ChildProcess {
    mkdirSync(directoryOn(node), { recursive: true });
    writeFileSync(diskOn(node), disk);
    const machine = "-nodefaults -display none -m 16 -uuid 00000000-0000-4000-8000-000000000001";
    const files = `-serial file:console.log -drive file=${diskFile},format=raw,if=virtio`;
    return spawn("qemu-system-x86_64", `${machine} ${files}`.split(" "), { cwd: directoryOn(node), stdio: "ignore" });
  }

  async function finds(kind: string): Promise<void> {
    await eventually(() => judge.symptoms.length > 0, waitMs, "the judge has a symptom");
    expect(judge.symptoms.map((symptom) => symptom.kind)).toEqual([kind]);
  }

  async function pause(): Promise<void> {
    guest.kill("SIGSTOP");
    await judge.rests();
  }

  beforeEach(async () => {
    site = new DamageSite();
    judge = new GuestJudge(site);
    judge.patienceMs = waitMs;
    n1 = await site.cluster.make("n1");
    judge.allow("boot");
    guest = boot(n1, markingDisk());
    await judge.runsOn(n1);
  });

  afterEach(async () => {
    judge.close();
    await site.close();
    rmSync(site.directory, { recursive: true });
  });

  test("finds nothing if the guest rests, continues and ends as it should", async () => {
    await pause();
    judge.allow("resume");
    guest.kill("SIGCONT");
    await judge.runsOn(n1);
    judge.allow("end");
    guest.kill("SIGKILL");
    await judge.hasProcesses(0);
    expect(judge.symptoms).toEqual([]);
  });

  test("finds a needless kill", async () => {
    guest.kill("SIGKILL");
    await finds("needless kill");
  });

  test("finds a guest that stays down", async () => {
    await pause();
    judge.allow("resume");
    judge.patienceMs = 500;
    await expect(judge.runsOn(n1)).rejects.toThrow(SymptomFound);
    await finds("stays down");
  });

  test("finds a guest that ignores a stop", async () => {
    judge.allow("end");
    judge.patienceMs = 500;
    await expect(judge.hasProcesses(0)).rejects.toThrow(SymptomFound);
    await finds("ignores a request");
  });

  test("finds a paused guest that continues", async () => {
    await pause();
    guest.kill("SIGCONT");
    await finds("changed without an entry");
  });

  test("finds a disk that has lost its writes", async () => {
    await pause();
    writeFileSync(diskOn(n1), markingDisk());
    await finds("loses data");
  });

  test("finds a guest that runs on two workers", async () => {
    judge.allow("boot");
    boot(await site.cluster.make("n2"), readFileSync(diskOn(n1)));
    await finds("runs twice");
  });
});
