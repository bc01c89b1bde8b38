/** A mutant runs as root. These programs do on a sealed machine what a mutant of a deletion or of a kill might do. */

import { spawn, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { isAlive } from "../support/own-processes.ts";
import { programUnderTest } from "../support/program.ts";
import { missingForSealedSite, SealedSite } from "./sealed-site.ts";

const missing = missingForSealedSite();

describe.skipIf(missing !== null)("a sealed machine", () => {
  let site: SealedSite;
  let enter: readonly string[];

  beforeAll(async () => {
    site = new SealedSite(programUnderTest, "long");
    enter = await site.boot(await site.cluster.make("n1"));
  });

  afterAll(async () => {
    await site.close();
    rmSync(site.directory, { recursive: true });
  });

  const inside = (script: string) =>
    spawnSync(enter[0]!, [...enter.slice(1), "sh", "-c", script], { encoding: "utf8" });

  test("deletes a file of its run, and none beside it", () => {
    const other = mkdtempSync(join(tmpdir(), "blixard-other-"));
    onTestFinished(() => rmSync(other, { recursive: true }));
    const files = [join(site.directory, "own"), join(other, "foreign")];
    for (const file of files) writeFileSync(file, "data");
    expect(inside(`rm ${files.join(" ")}`).stderr).toContain("Read-only file system");
    expect(files.map(existsSync)).toEqual([false, true]);
  });

  test("can write only its run, its cgroup and file systems of its own, and has no disk as a device", () => {
    const { stdout } = inside("findmnt --list --noheadings --output TARGET --options rw");
    const shared = stdout.split("\n").filter((target) => !/^(?:|\/proc|\/run(?:\/.*)?|\/dev(?:\/.*)?)$/.test(target));
    expect(shared).toEqual([site.directory, expect.stringMatching(/^\/sys\/fs\/cgroup\/.*blixard-damage-\w+\/n1$/)]);
    expect(inside("find /dev /run -type b -o -type s")).toMatchObject({ status: 0, stdout: "" });
  });

  test("reaches no other process by its id, and leads a process group of its own", () => {
    const other = spawn("sleep", ["600"]);
    onTestFinished(() => void other.kill());
    expect(inside(`kill -0 ${other.pid}`).stderr).toContain("No such process");
    expect(isAlive(other.pid!)).toBe(true);
    // proc(5): the fields 1, 5 and 6 are the process, its group and its session.
    const [pid, , , , group, session] = inside("exec cat /proc/self/stat").stdout.split(" ");
    expect([group, session]).toEqual([pid, pid]);
  });

  test("leaves the mounts of the host as they are", () => {
    expect(readFileSync("/proc/self/mountinfo", "utf8")).not.toContain(site.directory);
  });
});
