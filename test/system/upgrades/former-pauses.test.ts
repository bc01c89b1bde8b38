/**
 * One release pauses a real guest, and the driver of another one takes it over, as after an upgrade, a rollback or a
 * restart of the daemon. The guest writes its disk all the time, and its replica is on a real `qemu-nbd`.
 */

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import type { PauseReason } from "../../../src/core/state-machine/model/vms/pause-reasons.ts";
import type { VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { CopyServer } from "../../../src/drivers/qemu/links/copy-server.ts";
import { awaitAdmission } from "../../../src/drivers/qemu/disks/qemu-admission.ts";
import { qemuArguments } from "../../../src/drivers/qemu/qemu-arguments.ts";
import { QemuControl } from "../../../src/drivers/qemu/qemu-control.ts";
import { awaitingLink } from "../../../src/drivers/qemu/links/qemu-link.ts";
import { QmpClient } from "../../../src/drivers/qemu/qmp-client.ts";
import { isRunning, processState } from "../../../src/drivers/vm-process.ts";
import { missingProgram } from "../../optional-programs.ts";
import { formerBuild, level7Commit } from "../../upgrade/former-build.ts";
import { journalDisk } from "../support/boot-disk.ts";
import { eventsIn, roundsIn } from "../support/ceph-vm.ts";
import { eventually } from "../support/eventually.ts";
import { withRecords } from "../../conformance/vm/disk-records.ts";

const waitMs = 60_000;
const bytes = 2 ** 20;
const since = 7;
/** With this error, Ceph answers a client on its blocklist. */
const ESHUTDOWN = 108;
const { signal } = new AbortController();

const present = { QemuControl, QmpClient, awaitingLink, awaitAdmission };
type Release = typeof present;
const build = await formerBuild(level7Commit);
const missing = build.missing ?? missingProgram("qemu-system-x86_64", "qemu-nbd");
const former = {} as Release;

// A file whose tests are all skipped runs no hook.
beforeAll(async () => {
  for (const name of ["qemu-control", "qmp-client", "qemu-link", "qemu-admission"])
    Object.assign(former, await import(`${build.directory}/dist/vm/qemu/${name}.js`));
});

interface Launch {
  readonly awaits?: "link" | "memory" | "admission";
  /** The first write of the guest fails with this error. */
  readonly errno?: number;
}

class Guest {
  readonly #parent = mkdtempSync(join(tmpdir(), "blixard-pauses-"));
  readonly #uuid = randomUUID();
  readonly dir = withRecords({ path: join(this.#parent, this.#uuid) });
  readonly #copyDir = withRecords({ path: join(this.#parent, "copy") });
  readonly server = new CopyServer(this.#copyDir);
  identity = { pid: 0, startTime: "" };
  control!: QemuControl;

  async start(release: Release, { awaits, errno }: Launch = {}): Promise<this> {
    const { dir } = this;
    for (const { path } of [dir, this.#copyDir]) {
      mkdirSync(path);
      writeFileSync(join(path, "disk.raw"), journalDisk());
      truncateSync(join(path, "disk.raw"), bytes);
    }
    writeFileSync(join(dir.path, "events.in"), '{"execute":"qmp_capabilities"}\n');
    writeFileSync(join(dir.path, "events.out"), "");
    let argv = this.#arguments(awaits === "memory", errno);
    const file = "qemu-system-x86_64";
    if (awaits === "admission") {
      await release.awaitAdmission(dir, 1);
      argv = [...argv, "-S"];
    } else if (awaits !== undefined)
      argv = (await release.awaitingLink({ file, argv }, dir, since, awaits === "memory")).argv;
    const child = spawn(file, argv, { cwd: dir.path, stdio: "ignore" });
    const exited = once(child, "exit");
    onTestFinished(async () => {
      vi.restoreAllMocks();
      this.control.close();
      child.kill("SIGKILL");
      await Promise.all([exited, this.server.end()]);
      rmSync(this.#parent, { recursive: true });
    });
    this.identity = { pid: child.pid!, startTime: processState(child.pid!)!.startTime };
    this.passTo(release);
    await this.status();
    return this;
  }

  #arguments(isTarget: boolean, errno: number | undefined): readonly string[] {
    const boot = { firmware: "bios", machine: "pc-q35-7.2" } as const;
    const volume = { driver: "qemu", diskMib: 1 } as VmSpec;
    const machine = { name: "db", uuid: this.#uuid, accel: "tcg", cpus: 1, memoryMib: 16, seed: false } as const;
    return qemuArguments({ ...machine, boot, volume, nics: [], incoming: isTarget ? "memory" : "none" }).map((word) => {
      if (errno === undefined || !word.includes('"disk.raw"')) return word;
      const top = JSON.parse(word);
      return JSON.stringify({ ...top, file: failing(top.file, { event: "write_aio", errno, state: 1 }) });
    });
  }

  passTo(release: Release): void {
    this.control?.close();
    this.control = new release.QemuControl(this.dir, () => undefined, this.identity);
  }

  status = () => this.control.status(waitMs);
  resume = () => this.control.resume(waitMs);
  unlink = () => this.control.link.detach();
  recorded = (text: string) => eventually(() => eventsIn(this.dir.path).includes(text), waitMs, `QEMU records ${text}`);
  hasEqualCopy = () => readFileSync(`${this.dir.path}/disk.raw`).equals(readFileSync(`${this.#copyDir.path}/disk.raw`));

  /** The former release calls this method `whileStill`. */
  whilePaused<T>(work: () => Promise<T>): Promise<T> {
    const { link } = this.control;
    if (this.control instanceof QemuControl) return link.whilePaused(work);
    return (link as unknown as { whileStill: typeof link.whilePaused }).whileStill(work);
  }

  async serveCopy() {
    const order = { link: `${since}-${randomUUID()}`, bytes, host: "127.0.0.1", ports: { first: 7300, last: 7999 } };
    return { ...order, ...(await this.server.reopen(order)), since, isEqual: true };
  }

  async link(): Promise<this> {
    await this.control.link.attach(await this.serveCopy(), () => undefined);
    return this;
  }

  async runs(): Promise<this> {
    const before = roundsIn(this.dir.path);
    await eventually(() => roundsIn(this.dir.path) > before + 1, waitMs, "the guest writes");
    return this;
  }

  /** QEMU has recorded a resume when it answers the next command. */
  async staysPausedIn(step: () => Promise<unknown>): Promise<void> {
    const resumes = () => eventsIn(this.dir.path).split('"RESUME"').length;
    const before = resumes();
    await step();
    await this.status();
    expect(resumes()).toBe(before);
  }
}

/** Returns a block node that fails by this rule. A rule for state 1 applies only to the first write. */
function failing(image: object, rule: object): object {
  const afterWrite = { event: "write_aio", state: 1, new_state: 2 };
  return { driver: "blkdebug", image, "inject-error": [{ ...rule, once: "state" in rule }], "set-state": [afterWrite] };
}

async function linked(release: Release): Promise<Guest> {
  const guest = await new Guest().start(release, { awaits: "link" });
  return (await guest.link()).runs();
}

/** Runs until the guest has been resumed, as the handle of a VM does. */
async function resumed(guest: Guest): Promise<void> {
  await eventually(() => guest.resume().then(() => eventsIn(guest.dir.path).includes("RESUME")), waitMs, "it resumes");
}

/** The former release forgets some reasons at each restart. So only the present one is asked to keep those. */
// No former release runs at the level at which guests are paused for the end of a lease.
const cases: Record<Exclude<PauseReason, "lease-end">, (from: Release, to: Release) => Promise<unknown>> = {
  async user(from, to) {
    const guest = await linked(from);
    await guest.control.pause(waitMs);
    guest.passTo(to);
    await guest.staysPausedIn(guest.unlink);
    expect(await guest.status()).toBe("paused");
    await guest.resume();
    await guest.runs();
  },

  async leaving(from, to) {
    const guest = await linked(from);
    for await (const piece of guest.control.memory.send({ signal, linkedSince: since }))
      expect(piece).not.toHaveLength(0);
    await eventually(() => guest.control.memory.sent(), waitMs, "the memory is sent");
    guest.passTo(to);
    expect([await guest.status(), await guest.control.memory.sent()]).toEqual(["paused", expect.anything()]);
    await guest.staysPausedIn(() =>
      expect(guest.whilePaused(async () => {})).rejects.toThrow(to === present ? "moves" : "has failed"),
    );
    await guest.resume();
    await guest.runs();
  },

  async arriving(from, to) {
    const [source, guest] = await Promise.all([linked(from), new Guest().start(from, { awaits: "memory" })]);
    await guest.control.link.join(await guest.serveCopy());
    await guest.control.memory.receive(source.control.memory.send({ signal, linkedSince: since }));
    await guest.staysPausedIn(async () => guest.passTo(to));
    expect(await guest.status()).toBe("paused");
    await guest.resume();
    await guest.runs();
    expect(await guest.whilePaused(async () => guest.hasEqualCopy())).toBe(true);
  },

  async "awaits-link"(from, to) {
    const guest = await new Guest().start(from, { awaits: "link" });
    guest.passTo(to);
    await guest.staysPausedIn(guest.resume);
    expect(await guest.control.link.isAwaited(since)).toBe(true);
    await guest.link();
    await guest.runs();
  },

  async "link-work"(from, to) {
    const guest = await linked(from);
    await new Promise((onStop) => void guest.whilePaused(() => new Promise(() => onStop(null))));
    guest.passTo(to);
    if (to === present) await guest.staysPausedIn(guest.resume);
    expect(await guest.control.link.name()).toBeNull();
    await guest.unlink();
    await guest.runs();
  },

  async "copy-failed"(from, to) {
    const guest = await linked(from);
    await guest.server.end();
    await guest.recorded('"STOP"');
    guest.passTo(to);
    if (to === present) await guest.staysPausedIn(guest.resume);
    expect([await guest.status(), await guest.control.link.name()]).toEqual(["blocked", null]);
    await guest.unlink();
    await guest.runs();
  },

  async "disk-error"(from, to) {
    const guest = await new Guest().start(from, { errno: constants.errno.ENOSPC });
    guest.control.close();
    await guest.recorded('"STOP"');
    guest.passTo(to);
    expect(await guest.status()).toBe("blocked");
    await guest.runs();
  },

  async "lost-writes"(from, to) {
    const { ask } = from.QmpClient.prototype;
    vi.spyOn(from.QmpClient.prototype, "ask").mockImplementation(function (this: QmpClient, command, args, ...rest) {
      const { "node-name": name, ...file } = args;
      const isOwnFile = command === "blockdev-add" && name === "mine";
      const node = { "node-name": name, ...failing(file, { event: "none", iotype: "flush" }) };
      return ask.call(this, command, isOwnFile ? node : args, ...rest);
    });
    const guest = await (await new Guest().start(from, { awaits: "link" })).link();
    await guest.recorded('"STOP"');
    guest.passTo(to);
    if (to === former) await guest.resume();
    if (to === former) await eventually(() => guest.control.diskFault, waitMs, "the flush fails again");
    await guest.staysPausedIn(() => guest.unlink().then(guest.resume));
    expect([guest.control.diskFault, roundsIn(guest.dir.path)]).toEqual(["failed", 0]);
  },

  async "awaits-admission"(from, to) {
    const guest = await new Guest().start(from, { awaits: "admission" });
    guest.passTo(to);
    await guest.staysPausedIn(() => guest.status().then(guest.resume));
    await guest.control.admission?.admit([]);
    guest.passTo(from);
    await resumed(guest);
    await guest.runs();
  },

  async fenced(from, to) {
    const guest = await new Guest().start(from, { awaits: "admission", errno: ESHUTDOWN });
    await guest.control.admission?.admit([]);
    // The first daemon ends before it gets the error.
    vi.spyOn(guest.control.admission!, "noteEvent").mockReturnValue();
    await resumed(guest);
    await guest.recorded('"STOP"');
    guest.passTo(to);
    await guest.staysPausedIn(guest.resume);
    await eventually(() => !isRunning(guest.identity), waitMs, "QEMU is ended");
  },
};

describe.skipIf(missing !== null)(`a paused guest${missing === null ? "" : `: skipped, ${missing}`}`, () => {
  describe.for(Object.entries(cases))("with the reason %s", ([, play]) => {
    test(`is taken over from ${level7Commit}`, () => play(former, present));
    test(`is taken over by ${level7Commit}`, () => play(present, former));
    test("is taken over by a restarted daemon", () => play(present, present));
  });

  test("is unlinked and resumed if its daemon ends at the beginning of a resize", async () => {
    const guest = await linked(present);
    const { link } = guest.control;
    const { ask } = QmpClient.prototype;
    const spy = vi.spyOn(QmpClient.prototype, "ask").mockImplementation(function (this: QmpClient, ...call) {
      const answer = ask.apply(this, call);
      return call[0] === "stop" ? new Promise(() => {}) : answer;
    });
    link.onGrowth = ({ relink }) => relink({ since } as never);
    void link.enlarge(2 * bytes, async () => {});
    await guest.recorded('"STOP"');
    spy.mockRestore();
    guest.passTo(present);
    expect(await guest.control.link.name()).toBeNull();
    await guest.unlink();
    await guest.runs();
  });

  test("continues after an aborted live migration in which its copy has failed", async () => {
    const guest = await linked(present);
    const { memory, link } = guest.control;
    for await (const piece of memory.send({ signal, linkedSince: since })) expect(piece).not.toHaveLength(0);
    await eventually(() => memory.sent(), waitMs, "the memory is sent");
    await guest.server.end();
    link.noteEvent({ event: "QUORUM_REPORT_BAD", data: { "node-name": "copy" }, timeMs: Date.now() });
    await guest.resume();
    await guest.recorded("BLOCK_IO_ERROR");
    await eventually(async () => (await guest.status()) === "blocked", waitMs, "its next write stops it");
    await guest.staysPausedIn(guest.resume);
    await guest.unlink();
    await guest.runs();
  });
});
