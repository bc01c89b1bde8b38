/**
 * A real QEMU without a guest writes a replica through a real `qemu-nbd`, also of another release. A repair sends
 * only what the copy may lack.
 */

import { execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, expect, onTestFinished, test, type TestContext, vi } from "vitest";
import { CopyServer } from "../../../src/drivers/qemu/links/copy-server.ts";
import { GuestPause } from "../../../src/drivers/qemu/guest-pause.ts";
import { volumeBlockdev } from "../../../src/drivers/qemu/qemu-arguments.ts";
import { QemuLink } from "../../../src/drivers/qemu/links/qemu-link.ts";
import { type AskQemu, Qmp } from "../../../src/drivers/qemu/qmp-commands.ts";
import { QmpClient } from "../../../src/drivers/qemu/qmp-client.ts";
import { missingProgram } from "../../optional-programs.ts";
import { eventually } from "../support/eventually.ts";
import { missingRoot, otherQemu } from "../support/other-qemu.ts";
import { readSection, type SectionRequest } from "../../../src/drivers/disks/volumes/volume-transfer.ts";
import type { FillPace } from "../../../src/drivers/disks/copies/fill-pace.ts";
import { takeEqualMarker } from "../../../src/drivers/disks/copies/equal-marker.ts";
import { presentBoot } from "../../../src/drivers/present-boot.ts";
import { endLink } from "../../../src/drivers/qemu/links/link-end.ts";
import { processState } from "../../../src/drivers/vm-process.ts";
import { writeJson } from "../../../src/drivers/run-directory.ts";
import { permitFor, withRecords } from "../../conformance/vm/disk-records.ts";

const mib = 2 ** 20;
const bytes = 32 * mib;
const waitMs = 60_000;
const reason = missingProgram("qemu-system-x86_64", "qemu-nbd");

/** Starts QEMU on a volume whose first 16 MiB have data. `other`: the side that has the other release. */
async function pair(other?: "owner" | "copy") {
  const directory = mkdtempSync(join(tmpdir(), "blixard-repair-"));
  const home = join(directory, "home");
  const keeper = join(directory, "keeper");
  const volume = join(home, "disk.raw");
  const copy = join(keeper, "disk.raw");
  mkdirSync(home);
  writeFileSync(volume, Buffer.alloc(16 * mib, 1));
  truncateSync(volume, bytes);
  if (other === "copy") {
    writeFileSync(join(directory, "qemu-nbd"), `#!/bin/sh\nexec ${otherQemu("qemu-nbd").join(" ")} "$@"\n`, {
      mode: 0o755,
    });
    vi.stubEnv("PATH", `${directory}:${process.env["PATH"]}`);
  }
  const [program = "", ...argv] = other === "owner" ? otherQemu() : ["qemu-system-x86_64"];
  const machine = [
    "-M none -S -nodefaults -display none -qmp unix:qmp.sock,server=on,wait=off",
    "-chardev pipe,id=events,path=events -qmp chardev:events -blockdev",
  ].flatMap((words) => words.split(" "));
  writeFileSync(join(home, "events.in"), '{"execute":"qmp_capabilities"}\n');
  writeFileSync(join(home, "events.out"), "");
  const qemu = spawn(program, [...argv, ...machine, JSON.stringify(volumeBlockdev("top", "disk.raw"))], {
    cwd: home,
    stdio: "ignore",
  });
  const server = new CopyServer(withRecords({ path: keeper }));
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    qemu.kill("SIGKILL");
    await server.end();
    rmSync(directory, { recursive: true, force: true });
  });
  const qmp = await eventually(() => QmpClient.connect({ path: home }, "qmp.sock", waitMs, () => {}), waitMs, "QEMU");
  const run = vi.fn<AskQemu>((...call) => qmp.ask(...call));
  const newLink = () =>
    new QemuLink({ path: home }, { pid: qemu.pid!, qmp: new Qmp(run) }, new GuestPause({ path: home }));
  let link = newLink();
  let name = "";
  /** The places of the chunks that comparisons have fetched. */
  const fetched: number[] = [];
  const afterSection = vi.fn<() => unknown>();
  async function* compare(section: SectionRequest) {
    for await (const piece of readSection(volume, section)) {
      if (piece.kind === "chunk") fetched.push(piece.place);
      if (piece.kind === "end") await afterSection();
      yield piece;
    }
  }
  const listening = { host: "127.0.0.1", ports: { first: 7300, last: 7999 } };
  const beforeApply = vi.fn<() => unknown>();
  /** Sends one round as a patch. Returns the sent MiB, or why the worker of the copy has not taken a patch. */
  async function patch(isLast = false): Promise<number | "compare" | null> {
    const { base, isNew } = await link.base();
    const endpoint = { ...listening, link: randomUUID(), bytes: statSync(volume).size };
    const sizes = { usedBytes: statSync(volume).blocks * 512, changedBytes: await link.changedBytes() };
    const served = await server.startPatch({ ...endpoint, ...sizes, base, compare: isNew ? compare : undefined });
    if (served === null || served === "compare") return served;
    const target = { ...endpoint, ...served, since: 7, forgetsFormerLinks: true };
    let sent = 0;
    const apply = async (sentBytes: number) => {
      await beforeApply();
      await using received = await server.endRound(endpoint.link);
      await received.apply(await permitFor({ path: keeper }, "fill"), base, (sent = sentBytes));
      if (!isLast) return target;
      name = randomUUID();
      return { ...target, link: name, ...(await server.openPatched({ ...endpoint, link: name })) };
    };
    const receiver = { apply, watched: <T>(_server: unknown, work: () => Promise<T>) => work() };
    await (isLast ? link.sendLastPatch(target, receiver) : link.sendPatch(target, receiver, () => undefined));
    return sent / mib;
  }
  return {
    patch,
    beforeApply,
    isEqual: () => readFileSync(copy).equals(readFileSync(volume)),
    io: (line: string) => run("human-monitor-command", { "command-line": `qemu-io top "${line}"` }, waitMs),
    fetched,
    afterSection,
    volume,
    copy,
    server,
    run,
    qemu,
    link: () => link,
    restartDaemon: () => void (link = newLink()),
    /** Fills the MiB at `at` with `value`. */
    write: (at: number, value: number) =>
      run("human-monitor-command", { "command-line": `qemu-io top "write -q -P ${value} ${at}M 1M"` }, waitMs),
    breakLink: () => server.breakLink(name).then(() => server.end()),
    /** Ends QEMU as a guest does. Returns whether the next start may link the copy as it is. */
    async end(change: { readonly boot?: string; readonly since?: number; readonly after?: () => void } = {}) {
      void run("quit", {}, waitMs).catch(() => undefined);
      const [code] = await once(qemu, "exit");
      const dir = { path: home };
      const events = join(home, "events.out");
      writeFileSync(events, readFileSync(events, "utf8").replace("host-qmp-quit", "guest-shutdown"));
      await writeJson(dir, "exit.json", { how: "guest-shutdown", code, signal: null });
      const identity = { driver: "qemu", name: "db", uuid: randomUUID(), generation: 1, pid: null, startTime: null };
      await writeJson(dir, "identity.json", { ...identity, boot: change.boot ?? presentBoot() });
      await endLink(dir);
      change.after?.();
      await endLink(dir);
      const isEqual = await takeEqualMarker(dir, change.since ?? 7);
      expect(await takeEqualMarker(dir, 7)).toBe(false);
      return isEqual;
    },
    age: () => link.forgetDurable(() => server.sync(name)),
    /** Links the copy. Returns the MiB that a repair has sent, or "all". */
    async connect({ usedBytes = 0, ...paced }: { readonly pace?: FillPace; readonly usedBytes?: number } = {}): Promise<
      number | "all"
    > {
      name = randomUUID();
      const endpoint = { link: name, bytes: statSync(volume).size, host: "127.0.0.1" };
      const { base, isNew } = await link.base();
      const target = await server.start({
        ...endpoint,
        ...listening,
        base,
        compare: isNew ? compare : undefined,
        usedBytes,
      });
      let sent = 0;
      await link.attach({ ...endpoint, ...target, ...paced, since: 7 }, ({ total }) => (sent = total / mib));
      await server.complete(await permitFor({ path: keeper }, "fill"), name, target.base);
      expect(readFileSync(copy).equals(readFileSync(volume)), "the copy equals the volume").toBe(true);
      return target.base === "" ? "all" : sent;
    },
  };
}

describe.skipIf(reason !== null)(`the repair of a replica${reason === null ? "" : `: skipped, ${reason}`}`, () => {
  /** The party that has another release of QEMU, if any. */
  const releases = [undefined, "owner", "copy"] as const;

  test("a job that is gone has not filled the copy", async () => {
    const { run, connect } = await pair();
    const ask = run.getMockImplementation() as AskQemu;
    run.mockImplementation(async (command, args, ...rest) => {
      if (command !== "blockdev-mirror") return ask(command, args, ...rest);
      const answer = await ask(command, { ...args, speed: 1 }, ...rest);
      await ask("job-cancel", { id: "fill" }, waitMs);
      const dismiss = async () => (await ask("job-dismiss", { id: "fill" }, waitMs)).kind === "ok";
      await eventually(dismiss, waitMs, "the job is dismissed");
      return answer;
    });
    await expect(connect()).rejects.toThrow("the job that fills the second copy is gone");
  });

  function skipWithoutRelease({ skip }: TestContext, other: (typeof releases)[number]): void {
    const missing = other === undefined ? null : missingRoot();
    if (missing !== null) skip(missing);
  }

  test.for(releases)(
    "sends only the recent writes, also after a power cut of the copy (other release: %s)",
    async (other, context) => {
      skipWithoutRelease(context, other);
      const { copy, write, connect, age, link, restartDaemon } = await pair(other);
      expect(await connect()).toBe("all");
      await write(0, 2);
      await age();
      await write(2, 3);
      await age();
      const durable = readFileSync(copy);
      await write(4, 4);
      expect(readFileSync(copy)[4 * mib]).toBe(4);
      await link().detach();
      writeFileSync(copy, durable.subarray(0, 16 * mib), { flag: "r+" });
      await write(20, 5);
      restartDaemon();
      expect(await connect()).toBe(3);
      expect(statSync(copy).blocks * 512).toBeLessThan(20 * mib);
      await write(6, 6);
      await link().detach();
      expect(await connect()).toBe(4);
    },
  );

  test.for(releases)("by patches changes the copy in its place (other release: %s)", async (other, context) => {
    skipWithoutRelease(context, other);
    const { copy, write, io, connect, patch, link, isEqual, beforeApply, restartDaemon } = await pair(other);
    await connect();
    await link().detach();
    const { ino } = statSync(copy);
    await write(20, 2);
    await io("write -q -P 3 4097 5");
    await io("write -q -z 2M 64k");
    await io("discard -q 8M 2M");
    beforeApply.mockImplementationOnce(() => write(20, 4));
    expect([await patch(), readFileSync(copy)[20 * mib]]).toEqual([3.125, 2]);
    // The first round is not sent again.
    await link().detach();
    restartDaemon();
    expect([await patch(true), isEqual()]).toEqual([1, true]);
    await write(22, 5);
    expect([isEqual(), statSync(copy).ino, existsSync(`${copy}.patch`)]).toEqual([true, ino, false]);
    await link().detach();
    expect([await patch(true), isEqual()]).toEqual([1, true]);
  });

  test("by patches compares hashes if the changes are not known, also after an interruption", async () => {
    const { volume, copy, write, connect, patch, link, fetched, afterSection, isEqual } = await pair();
    await connect();
    await link().detach();
    await link().enlarge(0, async () => writeFileSync(volume, "new", { flag: "r+" }));
    const former = readFileSync(copy);
    afterSection.mockRejectedValueOnce(new Error("interrupted"));
    await expect(patch()).rejects.toThrow("interrupted");
    expect([await patch(), readFileSync(copy).equals(former)]).toEqual(["compare", true]);
    await link().distrust();
    // The second write is to a chunk that has been fetched.
    afterSection.mockImplementationOnce(() => write(8, 3).then(() => write(0, 3)));
    expect([await patch(), fetched, isEqual()]).toEqual([2, [0, 0], true]);
    expect([await patch(true), isEqual()]).toEqual([0, true]);
  });

  test("refuses a patch whose server has died before it wrote its tables, and forgets nothing", async () => {
    const { copy, write, connect, patch, link, run, server, isEqual } = await pair();
    await connect();
    await link().detach();
    const former = readFileSync(copy);
    await write(0, 2);
    const real = run.getMockImplementation()!;
    run.mockImplementation(async (command, args, ...more) => {
      if (args["command-line"] === "qemu-io copy flush") await server.breakLink();
      return real(command, args, ...more);
    });
    await expect(patch()).rejects.toThrow("0 of 16 ranges are there");
    run.mockImplementation(real);
    await link().detach();
    expect(readFileSync(copy).equals(former)).toBe(true);
    expect([await patch(true), isEqual()]).toEqual([1, true]);
  });

  test("does not link a guest whose disk was written after the last patch", async () => {
    const { write, connect, patch, link, beforeApply, isEqual } = await pair();
    await connect();
    await link().detach();
    beforeApply.mockImplementationOnce(() => write(0, 2));
    await expect(patch(true)).rejects.toThrow("the disk was written while the guest stood still");
    await link().detach();
    expect([await patch(true), isEqual()]).toEqual([1, true]);
  });

  test.skipIf(process.getuid?.() !== 0)("by patches works on a disk that is 90 % full (needs root)", async () => {
    const { volume, copy, run, io, write, connect, patch, link, isEqual } = await pair();
    const keeper = dirname(copy);
    mkdirSync(keeper);
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=800m,mode=700", "tmpfs", keeper]);
    try {
      truncateSync(volume, 96 * mib);
      await run("block_resize", { "node-name": "top", size: 96 * mib }, waitMs);
      await io("write -q -P 1 0 96M");
      await connect();
      await link().detach();
      execFileSync("fallocate", ["--length", "624MiB", join(keeper, "filler")]);
      await write(4, 2);
      await expect(connect({ usedBytes: 96 * mib })).rejects.toMatchObject({ code: "DISK_FULL" });
      expect([await patch(), isEqual()]).toEqual([1, true]);
      await link().distrust();
      await write(6, 3);
      expect([await patch(), isEqual()]).toEqual([0, true]);
      await io("write -q -P 4 0 9M");
      await expect(patch()).rejects.toThrow(/has no free space for 82 MiB, which the changes of the disk need/);
    } finally {
      execFileSync("umount", ["--lazy", keeper]);
    }
  });

  test("keeps to its window, and pauses while another one has its turn", async () => {
    const { write, connect, link, run } = await pair();
    const hasRun = (name: string): boolean => run.mock.calls.some(([command]) => command === name);
    // So slow that only the pause and the higher speed let a job end.
    const bytesPerSecond = (): number => (hasRun("job-pause") ? Infinity : hasRun("query-jobs") ? 0 : 1);
    const pace: FillPace = {
      begin: async () => (run.mockClear(), { windowBytes: mib / 4, bytesPerSecond, end: () => undefined }),
      lastWindowBytes: async () => mib / 4,
    };
    expect(await connect({ pace })).toBe("all");
    expect(run.mock.calls.find(([command]) => command === "blockdev-mirror")?.[1]).toHaveProperty("buf-size", mib / 4);
    await link().detach();
    for (const at of [2, 4, 20]) await write(at, 5);
    expect(await connect({ pace })).toBe(3);
    expect(hasRun("job-resume")).toBe(true);
  });

  test("forgets no write while the copy cannot make it durable", async () => {
    const { copy, write, connect, link } = await pair();
    await connect();
    const durable = readFileSync(copy);
    for (const at of [0, 2, 4, 6]) {
      await write(at, 2);
      await expect(link().forgetDurable(() => Promise.reject(new Error("no answer")))).rejects.toThrow("no answer");
    }
    await link().detach();
    writeFileSync(copy, durable);
    expect(await connect()).toBe(4);
  });

  test("leaves the former copy whole until the new one is complete, and goes on after an interruption", async () => {
    const { copy, write, connect, link, server } = await pair();
    await connect();
    await link().detach();
    const former = readFileSync(copy);
    await write(0, 2);
    await write(2, 2);
    vi.spyOn(server, "complete").mockRejectedValueOnce(new Error("interrupted"));
    await expect(connect()).rejects.toThrow("interrupted");
    await write(4, 2);
    await link().detach();
    expect(readFileSync(copy).equals(former)).toBe(true);
    expect(await connect()).toBe(3);
  });

  test("compares hashes if the changes are not known, and also sends what is written meanwhile", async () => {
    const { volume, copy, write, connect, link, fetched, afterSection } = await pair();
    await connect();
    await link().detach();
    await link().enlarge(0, async () => writeFileSync(volume, "new", { flag: "r+" }));
    await write(20, 2);
    writeFileSync(copy, Buffer.alloc(2 * mib, 1).fill(0, mib + 5, mib + 6), { flag: "r+" });
    afterSection.mockImplementationOnce(() => write(8, 3).then(() => write(24, 3)));
    expect([await connect(), fetched]).toEqual([2, [0, 1, 20]]);
    await link().detach();
    await write(10, 4);
    expect([await connect(), fetched.length]).toEqual([3, 3]);
  });

  test("sends everything after a comparison that has failed", async () => {
    const { write, connect, link, afterSection } = await pair();
    await connect();
    await link().detach();
    await link().enlarge(0, () => write(0, 2).then(() => {}));
    afterSection.mockRejectedValueOnce(new Error("interrupted"));
    await expect(connect()).rejects.toThrow("interrupted");
    expect(await connect()).toBe("all");
  });

  type Pair = Awaited<ReturnType<typeof pair>>;
  const changes: Record<string, (pair: Pair) => unknown> = {
    "its worker has used the copy": ({ server, copy }) =>
      server.end().then(() => writeFileSync(copy, Buffer.alloc(bytes, 9))),
    "the copy is gone": ({ copy }) => rmSync(copy),
    "the copy has another size": ({ copy }) => truncateSync(copy, mib),
  };

  test.for(Object.entries(changes))("sends everything if %s", async ([, change]) => {
    const both = await pair();
    await both.connect();
    await both.link().detach();
    await change(both);
    expect(await both.connect()).toBe("all");
  });

  const ends = releases.flatMap((other) => [true, false].map((isWhole) => [isWhole, other] as const));

  test.for(ends)(
    "is not needed after an end whose last flush works: %s (other release: %s)",
    async ([isWhole, other], context) => {
      skipWithoutRelease(context, other);
      const { write, connect, breakLink, end } = await pair(other);
      await connect();
      await write(0, 2);
      if (!isWhole) await breakLink();
      expect(await end()).toBe(isWhole);
    },
  );

  test.for(["is unlinked", "has another row", "was changed", "has lost power"])(
    "is needed if the disk %s",
    async (how) => {
      const { volume, connect, link, end } = await pair();
      await connect();
      if (how === "is unlinked") await link().detach();
      const after = () => void (how === "was changed" && writeFileSync(volume, "x", { flag: "r+" }));
      expect(
        await end({
          after,
          ...(how === "has another row" && { since: 8 }),
          ...(how === "has lost power" && { boot: "x" }),
        }),
      ).toBe(false);
    },
  );

  test("counts the zeroing of an empty copy as progress", async () => {
    const { volume, server, run, link } = await pair();
    const bytes = 2 ** 28;
    truncateSync(volume, bytes);
    await run("block_resize", { "node-name": "top", size: bytes }, waitMs);
    const real = run.getMockImplementation()!;
    // The job itself reports nothing in this phase, which is too short here to be seen.
    run.mockImplementation(async (command, ...more) => {
      const answer = await real(command, ...more);
      if (command !== "query-jobs" || answer.kind !== "ok") return answer;
      const jobs = answer.value as object[];
      return { ...answer, value: jobs.map((job) => ({ ...job, "current-progress": 0 })) };
    });
    const endpoint = { link: "link", bytes, host: "127.0.0.1" };
    const target = await server.start({ ...endpoint, base: "", usedBytes: 0, ports: { first: 7300, last: 7999 } });
    const seen: Promise<readonly [number, boolean]>[] = [];
    await link().attach({ ...endpoint, ...target, since: 7 }, () => {
      const { sendsInBackground } = link();
      seen.push(
        link()
          .progress()
          .then((progress) => [progress, sendsInBackground]),
      );
    });
    expect((await Promise.all(seen)).some(([progress, isBackground]) => progress > 0 && isBackground)).toBe(true);
  });

  test("can tell a QEMU that waits for its copy from one that does not run, and that from one that has ended", async () => {
    const { connect, link, qemu, copy, volume } = await pair();
    await connect();
    const pid = Number(readFileSync(join(copy, "..", "copy-server", "pid"), "utf8"));
    process.kill(pid, "SIGSTOP");
    const probed = link()
      .probe()
      .catch(() => undefined);
    await eventually(
      () =>
        link()
          .ping()
          .then(() => true),
      waitMs,
      "QEMU answers out of band",
    );
    qemu.kill("SIGSTOP");
    await eventually(() => processState(qemu.pid!)?.state === "T", waitMs, "QEMU is stopped");
    const [, hasEnded] = await Promise.all([
      expect(link().ping()).rejects.toMatchObject({ kind: "late" }),
      link().hasEnded(),
    ]);
    expect(hasEnded).toBe(false);
    writeFileSync(join(volume, "..", "events.out"), '{"event": "SHUTDOWN"}\n');
    expect(await link().hasEnded(), "it flushes its disks before it exits").toBe(true);
    qemu.kill("SIGKILL");
    await probed;
    expect(await link().hasEnded()).toBe(true);
  });

  test.for([undefined, "owner"] as const)(
    "lets QEMU go on if the server hangs before its greeting (other release: %s)",
    async (other, context) => {
      skipWithoutRelease(context, other);
      const { server, link, copy, connect } = await pair(other);
      const endpoint = { link: "link", bytes, host: "127.0.0.1" };
      const target = await server.start({ ...endpoint, base: "", usedBytes: 0, ports: { first: 7300, last: 7999 } });
      process.kill(Number(readFileSync(join(copy, "..", "copy-server", "pid"), "utf8")), "SIGSTOP");
      await expect(link().attach({ ...endpoint, ...target, since: 7 }, () => {})).rejects.toThrow("QEMU refused");
      await link().detach();
      expect(await connect()).toBe("all");
    },
  );

  test("is refused before anything is sent if QEMU has no driver `quorum`", async () => {
    const { run, connect, link } = await pair();
    const real = run.getMockImplementation()!;
    run.mockImplementation((command, args, ...more) =>
      real(command, args["driver"] === "quorum" ? { ...args, driver: "absent" } : args, ...more),
    );
    await expect(connect()).rejects.toMatchObject({
      code: "DRIVER_UNAVAILABLE",
      message: expect.stringMatching(/quorum/),
    });
    expect(run.mock.calls.map(([command]) => command)).not.toContain("blockdev-mirror");
    await link().detach();
    expect(link().exists).toBe(false);
  });
});
