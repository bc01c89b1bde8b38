/** The guarantees of the watchdog (row W6). No guard runs here, which would hide them. */

import { execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, realpathSync } from "node:fs";
import { renameSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, describe, expect, test } from "vitest";

import { sinceBootMs } from "../../../src/drivers/boot-clock.ts";
import type { RunDir } from "../../../src/drivers/driver.ts";
import { writeJson } from "../../../src/drivers/run-directory.ts";
import { readAliveMs } from "../../../src/drivers/supervision/last-sighting.ts";
import { processState } from "../../../src/drivers/vm-process.ts";
import { readFenced, readWatchdog, Watchdog } from "../../../src/drivers/supervision/watchdog.ts";
import { isAlive, processesIn, removeWithProcesses } from "../../system/support/own-processes.ts";
import { until } from "./fixture.ts";

const patienceMs = 30_000;
const root = realpathSync(mkdtempSync(join(tmpdir(), "blixard-watchdogs-")));
afterAll(() => removeWithProcesses(root));

const sourceOf = (name: string): string =>
  fileURLToPath(new URL(`../../../src/drivers/supervision/${name}`, import.meta.url));
const farMs = (): number => sinceBootMs() + 600_000;

interface Guest {
  readonly uuid: string;
  readonly dir: RunDir;
  readonly pid: number;
}

function startIn(path: string, script: string, words: readonly string[], env = {}): number {
  const options = { cwd: path, detached: true, stdio: "ignore", env: { ...process.env, ...env } } as const;
  return spawn("sh", ["-c", script, ...words], options).pid!;
}

function startGuest(uuid: string = randomUUID(), parent = root): Guest {
  const dir = { path: join(parent, uuid) };
  mkdirSync(dir.path, { recursive: true });
  return { uuid, dir, pid: startIn(dir.path, "sleep 600; exit", ["-uuid", uuid]) };
}

async function recordedGuest(): Promise<Guest> {
  const guest = startGuest();
  const { uuid, pid, dir } = guest;
  await writeJson(dir, "identity.json", { name: "pid", uuid, pid, startTime: processState(pid)!.startTime });
  return guest;
}

/** Puts a named pipe in the place of the lease. It blocks its readers, as a disk that hangs does. */
function blockLease({ dir }: Guest): string {
  const lease = join(dir.path, "lease");
  execFileSync("mkfifo", [`${lease}.pipe`]);
  renameSync(`${lease}.pipe`, lease);
  return lease;
}

/** Resolves when the watchdog has read `text` as the lease. */
async function serveLease(guest: Guest, text: string): Promise<void> {
  const lease = blockLease(guest);
  const pipe = await open(lease, "w");
  writeFileSync(`${lease}.new`, text);
  renameSync(`${lease}.new`, lease);
  await pipe.write(text);
  await pipe.close();
}

const allEnd = ({ dir }: Guest): Promise<void> =>
  until(() => processesIn(dir.path).length === 0, patienceMs, "the VM, its children and its watchdog have ended");

describe("the watchdog", { timeout: 90_000 }, () => {
  const watchdogOf = ({ dir }: Guest): Watchdog => new Watchdog(dir);

  test.concurrent("kills a stopped VM with its children when the lease ends, not earlier, and records it", async () => {
    const guest = await recordedGuest();
    process.kill(guest.pid, "SIGSTOP");
    const untilMs = sinceBootMs() + 1_000;
    await watchdogOf(guest).renew(untilMs);
    await allEnd(guest);
    const record = JSON.parse(readFileSync(join(guest.dir.path, "fenced.json"), "utf8")) as { atMs: number };
    expect(record).toMatchObject({ pid: guest.pid, untilMs: Math.floor(untilMs) });
    expect(record.atMs).toBeGreaterThanOrEqual(Math.floor(untilMs));
  });

  test.concurrent("says when it has last seen a VM that ends by itself", async () => {
    const guest = await recordedGuest();
    await watchdogOf(guest).renew(farMs());
    const beforeMs = sinceBootMs();
    // It looks at the VM after each reading of the lease.
    for (let readings = 0; readings < 3; readings++) await serveLease(guest, "");
    process.kill(-guest.pid, "SIGKILL");
    await until(() => !isAlive(guest.pid), patienceMs, "the VM has ended");
    const endMs = sinceBootMs();
    await allEnd(guest);
    expect(await readAliveMs(guest.dir, guest.pid)).toSatisfy((ms: number) => ms >= beforeMs - 1 && ms <= endMs + 1);
    expect(await readAliveMs(guest.dir, guest.pid + 1)).toBeUndefined();
  });

  test.concurrent("never empties the record of the guard, which the daemon may be reading", async () => {
    const guest = await recordedGuest();
    await writeJson(guest.dir, "fenced.json", { pid: guest.pid });
    const reading = await open(join(guest.dir.path, "fenced.json"));
    await watchdogOf(guest).renew(sinceBootMs());
    await allEnd(guest);
    expect(JSON.parse(await reading.readFile("utf8").finally(() => reading.close()))).toEqual({ pid: guest.pid });
  });

  test.concurrent("kills the VM although the disk of its lease hangs", async () => {
    const guest = await recordedGuest();
    await watchdogOf(guest).renew(farMs());
    const untilMs = Math.floor(sinceBootMs()) + 1_000;
    const lease = blockLease(guest);
    const pipe = await open(lease, "w");
    blockLease(guest);
    await pipe.write(`${untilMs} ${untilMs}\n`);
    await pipe.close();
    await until(() => !isAlive(guest.pid), patienceMs, "the VM has ended");
    expect(sinceBootMs()).toBeGreaterThanOrEqual(untilMs);
  });

  test.concurrent("ignores a lease that is incomplete or damaged", async () => {
    const guest = await recordedGuest();
    await watchdogOf(guest).renew(farMs());
    for (const text of ["1 ", "1 12\n", "\0\0\0", "-1 -1\n"]) await serveLease(guest, text);
    await serveLease(guest, "");
    expect(isAlive(guest.pid)).toBe(true);
    await serveLease(guest, "1 1\n");
    await allEnd(guest);
  });

  test.concurrent("spares a process that has only the pid of the VM", async () => {
    const guest = startGuest();
    await writeJson(guest.dir, "identity.json", { uuid: guest.uuid, pid: guest.pid, startTime: "1" });
    await watchdogOf(guest).renew(1);
    const { pid } = (await readWatchdog(guest.dir))!;
    await until(() => !isAlive(pid), patienceMs, "the watchdog has ended");
    expect([isAlive(guest.pid), await readFenced(guest.dir)]).toEqual([true, null]);
  });

  test.concurrent("finds the VM of a daemon that died before it wrote the identity, and not that of another node", async () => {
    const neighbour = startGuest(randomUUID(), join(root, "other-node"));
    const guest = startGuest(neighbour.uuid);
    const script = openSync(sourceOf("watchdog.pl"), "r");
    const order = ["--watches", guest.uuid, "--until", "1", "--for", String(process.pid), "1"];
    spawn("perl", ["-", ...order, "--with", sourceOf("keeper.pl")], {
      cwd: guest.dir.path,
      stdio: [script, "ignore", "inherit"],
    });
    closeSync(script);
    await allEnd(guest);
    expect([await readFenced(guest.dir), isAlive(neighbour.pid)]).toEqual([guest.pid, true]);
  });

  test.concurrent("kills what an ended program has left in other sessions, but not the next run", async () => {
    const guest = await recordedGuest();
    const leftBy = (runner: number): number =>
      startIn(root, "exec sleep 600", [], { BLIXARD_RUN: guest.dir.path, BLIXARD_RUNNER: String(runner) });
    const left = leftBy(guest.pid);
    const next = leftBy(guest.pid * 10);
    await watchdogOf(guest).renew(farMs());
    process.kill(-guest.pid, "SIGKILL");
    await allEnd(guest);
    expect([isAlive(left), isAlive(next)]).toEqual([false, true]);
  });

  test.concurrent("is kept by the next daemon, and follows its lease", async () => {
    const guest = await recordedGuest();
    await watchdogOf(guest).renew(farMs());
    const first = await readWatchdog(guest.dir);
    await serveLease(guest, "");
    await watchdogOf(guest).renew(farMs());
    // `renew` would replace a watchdog that has acted on this lease at once, and has ended.
    await watchdogOf(guest).writeLease(1);
    await allEnd(guest);
    expect(await readWatchdog(guest.dir)).toEqual(first);
  });
});

describe("the processes of a watchdog", { timeout: 90_000 }, () => {
  async function readerOf(guest: Guest): Promise<number> {
    const { pid } = (await readWatchdog(guest.dir))!;
    const find = () => processesIn(guest.dir.path).find(({ parent }) => parent === pid);
    await until(() => find() !== undefined, patienceMs, "the watchdog has started its reader");
    return find()!.pid;
  }

  test.concurrent("a watchdog has less than 2 MiB of its own", async () => {
    const guest = await recordedGuest();
    await new Watchdog(guest.dir).renew(farMs());
    await serveLease(guest, "");
    const ownKib = (pid: number): number =>
      Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]);
    expect(ownKib((await readWatchdog(guest.dir))!.pid) + ownKib(await readerOf(guest))).toBeLessThan(2048);
  });

  test.concurrent("a watchdog replaces its reader if that is killed", async () => {
    const guest = await recordedGuest();
    await new Watchdog(guest.dir).renew(farMs());
    process.kill(await readerOf(guest), "SIGKILL");
    await serveLease(guest, "1 1\n");
    await allEnd(guest);
    expect(await readFenced(guest.dir)).toBe(guest.pid);
  });

  test.concurrent("the reader ends when its watchdog is killed", async () => {
    const guest = await recordedGuest();
    const watchdog = new Watchdog(guest.dir);
    await watchdog.renew(farMs());
    const reader = await readerOf(guest);
    await watchdog.end();
    await until(() => !isAlive(reader), patienceMs, "the reader has ended");
  });
});
