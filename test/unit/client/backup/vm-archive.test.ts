/**
 * Archives of VMs: a disk goes through the commands, gRPC and the file, and comes back byte for byte (row D5). The
 * cluster is replaced by two functions; everything that handles the disk is the real code.
 */

import { randomUUID } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { DaemonConfig } from "../../../../src/daemon/host/config.ts";
import type { VmRecord } from "../../../../src/core/state-machine/model/records.ts";
import { UserError } from "../../../../src/base/errors.ts";
import { openRunDirectories } from "../../../../src/daemon/host/run-directories.ts";
import { PointInTimeViews } from "../../../../src/daemon/worker/backups/point-in-time-views.ts";
import { IncomingVolumes } from "../../../../src/daemon/worker/backups/incoming-volumes.ts";
import type { LocalVms } from "../../../../src/daemon/worker/local-vms.ts";
import { connectClient } from "../../../../src/transport/client.ts";
import type { VmRestoreRequest } from "../../../../src/transport/messages.generated.ts";
import { handlersOf, startServer } from "../../transport/loopback.ts";
import { blixard, type RunResult } from "../../cli/captured.ts";
import { startedWorker } from "../../daemon/worker/job-worker.ts";
import { sampleBytes } from "../../../seeds.ts";

const mib = 1024 * 1024;
const diskMib = 5;
const uuid = randomUUID();
const spec = { name: "db", driver: "qemu", cpus: 1, memoryMib: 128, diskMib, image: "default" };
let root: string;
let archives: string;
let address: string;
let isRunning = false;
let startsDuringRead = false;
let refusal: UserError | null = null;
let created: VmRestoreRequest[] = [];
/** The worker has a version that neither copies disks nor unpacks pieces itself. */
let isOlder = false;
/** Number of pieces that the command has sent. */
let sent = 0;
/** New disks come to a worker that does not have the original. */
let isElsewhere = false;
/** The connection between the workers breaks at this request for a section. */
let breaksAt = Number.POSITIVE_INFINITY;
/** The newest format of archives that the cluster can restore. */
let format = 3;
async function* withFormat<View>(opened: AsyncIterable<View>): AsyncIterable<View> {
  for await (const view of opened) yield { ...view, isSparse: format >= 2, takesZstd: format >= 3 };
}
/** The chunks that the worker has got. */
let chunks: { packing: string; bytes: number }[] = [];
/** The link changes a byte in this many of the next chunks. */
let damages = 0;
/** Number of requests for sections. */
let sections = 0;

const diskOf = (vm: string): string => join(root, "vms", vm, "disk.raw");

function writeDisk(...pieces: readonly (Buffer | null)[]): Buffer {
  const content = Buffer.concat(pieces.map((piece) => piece ?? Buffer.alloc(mib)));
  mkdirSync(dirname(diskOf(uuid)), { recursive: true });
  writeFileSync(diskOf(uuid), content);
  return content;
}

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), "blixard-archive-"));
  archives = join(root, "archives");
  mkdirSync(archives);
  isRunning = false;
  startsDuringRead = false;
  refusal = null;
  created = [];
  isOlder = false;
  format = 3;
  chunks = [];
  damages = 0;
  sections = 0;
  sent = 0;
  isElsewhere = false;
  breaksAt = Number.POSITIVE_INFINITY;
  const { vms, options } = await startedWorker({
    self: "n1",
    runs: openRunDirectories({ dataDir: root } as DaemonConfig),
    dataNetwork: {
      dial: async (node: string) => (node === "n1" ? connectClient(address, { timeoutMs: 5_000, node }) : null),
    },
  });
  vms.hasJob = () => isRunning;
  const views = new PointInTimeViews(options, vms);
  const here = new IncomingVolumes(options, views);
  const elsewhere = new IncomingVolumes({ ...options, self: "n2" }, new PointInTimeViews(options, {} as LocalVms));
  const incoming = (): IncomingVolumes => (isElsewhere ? elsewhere : here);
  const vm = { spec, uuid, owner: "n1", disk: "made" } as unknown as VmRecord;
  const handlers = handlersOf({
    vm: {
      get: async () => ({ vm: { uuid } }),
      async *list() {
        yield { vms: [] };
      },
      holdDisk: ({ node, ...series }, { signal }) =>
        node === ""
          ? withFormat(views.openView(vm, { user: "", signal }, series))
          : views.openCopyView(vm, { user: "", signal }),
      readHeldDisk: (request) => {
        isRunning = startsDuringRead;
        sections += 1;
        if ((breaksAt -= 1) < 0) throw new UserError("UNREACHABLE", "the source died");
        return views.read(request);
      },
      async *receiveDisk(request, { signal }) {
        const copies = request.copies && !isOlder;
        for await (const disk of incoming().receive({ ...request, copies, uuid: randomUUID() }, signal))
          yield isOlder ? { ...disk, unpacks: false } : disk;
      },
      writeDisk: async (chunk) => {
        sent += 1;
        chunks.push({ packing: chunk.packing, bytes: chunk.data.length });
        if (damages-- > 0) chunk.data[20]! ^= 1;
        await incoming().write(chunk);
        return {};
      },
      createWithDisk: (request) =>
        incoming().completeFor(
          request.uuid,
          { chunks: request.chunks, diskMib },
          async () => {
            if (refusal !== null) throw refusal;
            created.push(request);
            return { index: 1 };
          },
          async () => created.length > 0,
        ),
    },
    cluster: { nodeStatus: async () => ({}) },
  });
  ({ address } = await startServer(handlers));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const run = (...args: readonly string[]): Promise<RunResult> => blixard("vm", ...args, "--addr", address, "--json");
async function backUp(...args: readonly string[]): Promise<{ file: string; base: string | null; bytes: number }> {
  const { exit, stdout, stderr } = await run("backup", "db", archives, ...args);
  expect({ exit, stderr: exit === 0 ? "" : stderr }).toEqual({ exit: 0, stderr: "" });
  return JSON.parse(stdout);
}
async function restored(file: string): Promise<Buffer> {
  const { exit, stderr } = await run("restore", file, "--name", "copy");
  expect({ exit, stderr: exit === 0 ? "" : stderr }).toEqual({ exit: 0, stderr: "" });
  return readFileSync(diskOf(created.at(-1)?.uuid ?? ""));
}
/** Files of disks that were sent and not used. */
const leftovers = (): readonly string[] => readdirSync(join(root, "vms")).filter((name) => name !== uuid);

test("a disk is restored from a backup, with its holes", async () => {
  const content = writeDisk(sampleBytes(mib), null, Buffer.alloc(mib, "text"), null, sampleBytes(mib));
  const { file, bytes } = await backUp();
  expect(bytes).toBeLessThan(2.1 * mib);
  expect((await restored(file)).equals(content)).toBe(true);
  expect(JSON.parse(created[0]?.spec ?? "")).toEqual({ ...spec, name: "copy" });
  expect(readdirSync(archives)).toHaveLength(1);
});

test.for([
  ["its worker copies it", false, false, 0],
  ["another worker fetches it from there", true, false, 0],
  ["the command sends it, if the worker is older", false, true, 2],
  ["the command sends it to another worker, if that is older", true, true, 2],
] as const)("a clone has the content of the disk, and its holes: %s", async ([, goesElsewhere, isOfOlder, pieces]) => {
  isElsewhere = goesElsewhere;
  isOlder = isOfOlder;
  const content = writeDisk(sampleBytes(mib), null, null, sampleBytes(mib), null);
  expect((await run("clone", "db", "copy")).exit).toBe(0);
  const clone = diskOf(created[0]?.uuid ?? "");
  expect(readFileSync(clone).equals(content)).toBe(true);
  expect(statSync(clone).blocks * 512).toBeLessThan(2.1 * mib);
  expect(JSON.parse(created[0]?.spec ?? "")).toEqual({ ...spec, name: "copy" });
  expect(sent).toBe(pieces);
});

test("if the worker of the original dies while another one fetches the disk, nothing is left of the clone", async () => {
  writeDisk(sampleBytes(mib), null, null, sampleBytes(mib), null);
  // The first request gets the size, the second the content, and the third confirms that the disk is still held.
  isElsewhere = true;
  breaksAt = 2;
  const { exit, stderr } = await run("clone", "db", "copy");
  expect(exit).toBe(7);
  expect(stderr).toContain("the copy of the disk was interrupted: the source died");
  expect([created, leftovers()]).toEqual([[], []]);
});

test("a clone of the copy that a former worker keeps has its content, although the VM runs elsewhere", async () => {
  const content = writeDisk(sampleBytes(mib), null, null, null, null);
  const { exit } = await run("clone", "db", "copy", "--from", "n1");
  expect(exit).toBe(0);
  expect(readFileSync(diskOf(created[0]?.uuid ?? "")).equals(content)).toBe(true);
});

test("an incremental backup contains what has changed, and needs the one before", async () => {
  const first = sampleBytes(mib);
  const second = sampleBytes(mib);
  writeDisk(first, second, null, null, null);
  const full = await backUp("--incremental");
  expect(full.base).toBeNull();
  const content = writeDisk(first, null, null, sampleBytes(mib), null);
  const { file, base, bytes } = await backUp("--incremental");
  expect(base).toBe(full.file);
  expect(bytes).toBeLessThan(1.1 * mib);
  expect((await restored(file)).equals(content)).toBe(true);
  rmSync(full.file);
  const { exit, stderr } = await run("restore", file, "--name", "other");
  expect(exit).toBe(1);
  expect(stderr).toContain(`${file} cannot be used: it builds on ${full.file}, which is missing`);
});

test("holes take no room in a backup, and the next one of the stopped VM reads nothing", async () => {
  writeDisk(null);
  truncateSync(diskOf(uuid), 2 ** 21 * mib);
  expect((await backUp()).bytes).toBeLessThan(1_000);
  expect(sections).toBe(1);
  sections = 0;
  expect((await backUp("--incremental")).bytes).toBeLessThan(1_000);
  expect(sections).toBe(0);
});

const text = (word: string): Buffer => Buffer.alloc(mib, word);

test("a chain has files of all three formats, and each is restored with the pieces as they are stored", async () => {
  const formatOf = (file: string): number => JSON.parse(readFileSync(file, "latin1").split("\n")[0]!).format;
  const random = sampleBytes(mib);
  const disks = [
    [text("one"), random, text("gone"), null, null],
    [text("one"), random, null, text("two"), null],
    [text("one"), random, null, text("two"), text("three")],
  ];
  const chain = [];
  for (const [at, pieces] of disks.entries()) {
    format = at + 1;
    chain.push({ content: writeDisk(...pieces), ...(await backUp("--incremental")) });
  }
  expect(chain.map(({ file }) => formatOf(file))).toEqual([1, 2, 3]);
  expect(chain.map(({ base }) => base)).toEqual([null, chain[0]!.file, chain[1]!.file]);
  for (const { file, content } of chain) {
    chunks = [];
    expect((await restored(file)).equals(content)).toBe(true);
  }
  expect(chunks.map(({ packing }) => packing).sort()).toEqual(["deflate", "deflate", "none", "zstd"]);
  expect(chunks.reduce((sum, { bytes }) => sum + bytes, 0)).toBeLessThan(1.1 * mib);
});

test("a worker that unpacks no pieces gets their content", async () => {
  const content = writeDisk(text("one"), sampleBytes(mib), null, null, null);
  const { file } = await backUp();
  isOlder = true;
  expect((await restored(file)).equals(content)).toBe(true);
  expect(chunks).toEqual([0, 1].map(() => ({ packing: "", bytes: mib })));
});

test("a piece that is damaged on its way is sent again", async () => {
  const content = writeDisk(text("one"), null, null, null, null);
  const { file } = await backUp();
  damages = 2;
  expect((await restored(file)).equals(content)).toBe(true);
  expect(chunks.map(({ packing }) => packing)).toEqual(["zstd", "zstd", ""]);
});

test.for([2, 3])("a changed byte in a packed piece of format %i is refused by name", async (wanted) => {
  format = wanted;
  writeDisk(Buffer.from(sampleBytes(mib / 2).toString("hex")), null, null, null, null);
  const { file } = await backUp();
  const whole = readFileSync(file);
  const first = whole.indexOf(10) + 1;
  for (const at of [first + 1, first + 6, first + 100_000]) {
    writeFileSync(file, whole.with(at, whole[at]! ^ 0x10));
    const { exit, stderr } = await run("restore", file, "--name", "copy");
    expect([exit, stderr]).toEqual([
      1,
      expect.stringContaining(`${file} cannot be used: its content is wrong at MiB 0`),
    ]);
  }
  expect(created).toEqual([]);
});

test("backups that follow each other at once get different names, and each builds on the one before", async () => {
  writeDisk(null, null, null, null, null);
  const backups = [await backUp(), await backUp("--incremental"), await backUp("--incremental", "--replace")];
  expect(backups.map(({ base }) => base)).toEqual([null, backups[0]!.file, backups[1]!.file]);
  expect(readdirSync(archives)).toHaveLength(3);
});

test("a damaged or truncated archive is refused by name, and nothing is left of the VM", async () => {
  writeDisk(sampleBytes(mib), sampleBytes(mib), null, null, null);
  const { file } = await backUp();
  const whole = readFileSync(file);
  const flipped = [2, 300, 500_000, 1_500_000, whole.length - 200, whole.length - 5].map((at) => {
    const copy = Buffer.from(whole);
    copy[at]! ^= 1;
    return copy;
  });
  const truncated = [0, 100, 1_000_000, whole.length - 1].map((length) => whole.subarray(0, length));
  for (const content of [...flipped, ...truncated]) {
    writeFileSync(file, content);
    const { exit, stdout, stderr } = await run("restore", file, "--name", "copy");
    expect(exit).toBe(1);
    expect(JSON.parse(stdout).error.code).toBe("BACKUP_DAMAGED");
    expect(stderr).toContain(file);
  }
  expect(created).toEqual([]);
  await expect.poll(leftovers, { timeout: 10_000 }).toEqual([]);
});

test("if the cluster refuses the VM, its disk is deleted", async () => {
  writeDisk(sampleBytes(mib), null, null, null, null);
  const { file } = await backUp();
  refusal = new UserError("ALREADY_EXISTS", "there is a VM copy already");
  expect((await run("restore", file, "--name", "copy")).exit).toBe(6);
  await expect.poll(leftovers, { timeout: 10_000 }).toEqual([]);
  expect(existsSync(diskOf(uuid))).toBe(true);
});

test("a backup during which the VM was started is refused, and leaves no file", async () => {
  writeDisk(sampleBytes(mib), null, null, null, null);
  startsDuringRead = true;
  const { exit, stderr } = await run("backup", "db", archives);
  expect(exit).toBe(6);
  expect(stderr).toContain("the VM was started while its disk was read");
  expect(readdirSync(archives)).toEqual([]);
});

test("a backup never builds on the file that it replaces", async () => {
  writeDisk(sampleBytes(mib), null, null, null, null);
  const file = join(archives, "db.vmbackup");
  expect((await run("backup", "db", file)).exit).toBe(0);
  const content = writeDisk(sampleBytes(mib), null, null, null, sampleBytes(mib));
  const { exit, stdout } = await run("backup", "db", file, "--incremental", "--replace");
  expect([exit, JSON.parse(stdout).base]).toEqual([0, null]);
  expect((await restored(file)).equals(content)).toBe(true);
});

test("a backup that another one needs is not replaced", async () => {
  writeDisk(sampleBytes(mib), null, null, null, null);
  const full = join(archives, "full.vmbackup");
  const changes = join(archives, "changes.vmbackup");
  expect((await run("backup", "db", full)).exit).toBe(0);
  const content = writeDisk(sampleBytes(mib), null, null, null, sampleBytes(mib));
  expect((await run("backup", "db", changes, "--incremental")).exit).toBe(0);
  const { exit, stderr } = await run("backup", "db", full, "--replace");
  expect([exit, stderr]).toEqual([6, expect.stringContaining(`${changes} builds on ${full}`)]);
  expect((await restored(changes)).equals(content)).toBe(true);
});

test("two backups to the same file do not damage each other", async () => {
  const content = writeDisk(sampleBytes(mib), sampleBytes(mib), null, null, sampleBytes(mib));
  const file = join(archives, "db.vm");
  const results = await Promise.all([run("backup", "db", file), run("backup", "db", file)]);
  expect(results.map(({ exit }) => exit).sort(), JSON.stringify(results)).toEqual([0, 6]);
  expect((await restored(file)).equals(content)).toBe(true);
  expect(readdirSync(archives)).toEqual(["db.vm"]);
});

test("an existing file is not overwritten", async () => {
  const file = join(archives, "db.vm");
  writeFileSync(file, "precious");
  expect((await run("backup", "db", file)).exit).toBe(6);
  expect(readFileSync(file, "utf8")).toBe("precious");
});
