/** `backup files` with real file systems, a real schedule, MinIO and QEMU (row A8). */

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { disksOf } from "../../../src/core/state-machine/model/disks/volume-layout.ts";
import { isConfinedId } from "../../../src/drivers/confinement/confined-user.ts";
import { type Minio, proxyBefore, startMinio, type TestBucket } from "../../minio-server.ts";
import { s3Key } from "../../s3-server.ts";
import { steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { diskMib, fileSystemPrograms, largeFile, makeDisks, oddName } from "../support/file-systems.ts";
import { expectRefusal, type Json, type Outcome, programFile, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";
import { VmArchive } from "../../../src/client/backup/vm-archive.ts";

const run = useRun();
const mib = 2 ** 20;
const farOff = `--at ${new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16)} --zone UTC`;
const pathOf = (name: string): string => join(run.directory, name);
let node: TestNode;
let minio: Minio;
let bucket: TestBucket;
let environment: Record<string, string>;
/** The unencrypted full backup in the directory. */
let full: string;

const json = (line: string): Promise<Json> => node.json(line.split(" "));
/** No daemon listens at this address. */
const withoutCluster = (...words: readonly string[]): Promise<Outcome> =>
  run.cli(["backup", "files", ...words, "--addr", "127.0.0.1:1"], { environment });
const inTar = (tar: string, name: string): Buffer =>
  execFileSync("tar", ["-xOf", pathOf(tar), "--no-unquote", "--no-wildcards", name], { maxBuffer: 64 * mib });
const fromS3 = (endpoint: string): readonly string[] => [
  "db",
  "--from",
  "s3://files",
  "--endpoint",
  endpoint,
  "--key-file",
  pathOf("key"),
];
const leftOf = (tar: string): readonly string[] => [
  ...fs.readdirSync(run.directory).filter((name) => name.startsWith(tar)),
  ...fs.readdirSync(pathOf("tmp")),
];

describe.skipIf(missingForQemu("minio", ...fileSystemPrograms) !== null)("a VM with two disks", () => {
  beforeAll(async () => {
    for (const name of ["disks", "share", "tmp"]) fs.mkdirSync(pathOf(name));
    environment = { BLIXARD_S3_ACCESS_KEY: s3Key.accessKey, BLIXARD_S3_SECRET_KEY: s3Key.secretKey };
    for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
    environment["TMPDIR"] = pathOf("tmp");
    const disks = await makeDisks(pathOf("disks"));
    minio = await startMinio(run.directory);
    bucket = await minio.createBucket("files", "versioned");
    node = (await run.cluster(1, steadyVms)).any;
    await json("worker register");
    const { vm } = await json(`vm create db --driver qemu --disk ${diskMib.root} --volume data=${diskMib.data} --wait`);
    await json("vm stop db --wait");
    await json("volume detach db data");
    const volume = join(node.dataDir, "vms", vm.uuid, "disk.raw");
    const copy = (from: string, seek: number) =>
      execFileSync("dd", [`if=${from}`, `of=${volume}`, "bs=1M", `seek=${seek}`, "conv=notrunc,sparse", "status=none"]);
    copy(disks.root, 0);
    const target = `--to s3://files --endpoint ${minio.access.endpoint} --encrypt`;
    fs.writeFileSync(pathOf("key"), (await json(`backup schedule away --vms db ${farOff} ${target}`)).recoveryKey);
    // The second disk gets its content after the first backup, so that a read needs both files of the chain.
    await json("backup run away --wait");
    copy(disks.data, diskMib.root);
    await json("backup run away --wait");
    await json(`backup schedule near --vms db ${farOff} --to ${pathOf("share")} --local`);
    full = (await json("backup run near --wait")).backups[0].lastGood.file;
    const archive = await VmArchive.open(full);
    expect(disksOf(archive.head.spec)[1]).toMatchObject({ offsetMib: diskMib.root, isDetached: true });
    await archive.close();
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await minio?.stop();
  });

  test("the list names every volume, with the reason if it cannot be opened", async () => {
    const { volumes } = await json("backup files db --schedule near --at today");
    const rows = volumes.map(({ name, type, problem }: Json) => [name, type, problem]);
    expect(rows).toEqual([
      ["root.1", "ext4", null],
      ["root.2", "vfat", null],
      ["root.3", "ntfs", null],
      ["root.4", "btrfs", null],
      ["root.5", "crypto_LUKS", "it is encrypted with LUKS"],
      ["root.6", "ext4", expect.stringMatching(/newer than the kernel.*unsupported optional features/)],
      ["root.7", "LVM2_member", "it holds the logical volumes of LVM"],
      ["data", "LVM2_member", "it holds the logical volumes of LVM"],
      ["vg-lost", "", expect.stringContaining("a disk of its group is missing")],
      ["vg-root", "xfs", null],
    ]);
    expect(volumes[0]).toMatchObject({ label: "my root", bytes: 64 * mib });
  });

  test.for([
    ["root.1", "ext4"],
    ["root.2", "fat"],
    ["root.3", "ntfs"],
    ["root.4", "btrfs"],
  ])("a directory of %s, with %s, is packed without a cluster", async ([volume, type]) => {
    succeeded(await withoutCluster("db", "--from", pathOf("share"), `${volume}:/etc`, "--to", pathOf(`${type}.tar`)));
    expect(inTar(`${type}.tar`, "etc/name").toString()).toBe(`on ${type}\n`);
    expect(fs.statSync(pathOf(`${type}.tar`)).mode & 0o777).toBe(0o600);
    expect(leftOf(`${type}.tar`)).toEqual([`${type}.tar`]);
  });

  test("a file that is only in the journal of XFS comes from an encrypted chain in S3, of which little is read", async () => {
    let readBytes = 0;
    const endpoint = await proxyBefore(minio, (_method, _query, { range = "" }) => {
      const [first = 0, last = -1] = range.match(/\d+/g)?.map(Number) ?? [];
      readBytes += last + 1 - first;
      return false;
    });
    succeeded(await withoutCluster(...fromS3(endpoint), "vg-root:/etc/name", "--to", pathOf("xfs.tar")));
    expect(inTar("xfs.tar", "name").toString()).toBe("on xfs\n");
    const sizes = (await bucket.versions()).map(({ Size }) => Size);
    expect(sizes.filter((bytes) => bytes > largeFile.length)).toHaveLength(1);
    expect(readBytes).toBeGreaterThan(0);
    expect(readBytes).toBeLessThan(largeFile.length / 2);
  });

  test("a whole volume is packed, and an existing archive stays", async () => {
    const words = [full, "root.1", "--to", pathOf("all.tar"), "--sparse"];
    const { status, stdout, stderr } = await withoutCluster(...words);
    expect([status, stdout]).toEqual([1, expect.stringMatching(/: \d\d entries packed, 1 left out/)]);
    expect(stderr).toMatch(
      /var\/letters\/two is left out[^]*\/var\/home is a mount point: its files are on volume vg-root/,
    );
    expect(inTar("all.tar", "./var/letters/one").toString()).toBe("one");
    expect(inTar("all.tar", "./large").equals(largeFile)).toBe(true);
    expectRefusal(await withoutCluster(...words), 6, "ALREADY_EXISTS", /all\.tar/);
  });

  test("a list has the good files beside a damaged one, and an archive lacks what only Windows reads", async () => {
    const listed = await withoutCluster(full, "root.1:/var/letters", "--json");
    expect(listed).toMatchObject({ status: 1, json: { entries: [{ name: "one" }], leftOut: [{ path: "two" }] } });
    const packed = await withoutCluster(full, "root.3:/OneDrive", "--to", pathOf("drive.tar"), "--json");
    expect(packed).toMatchObject({ status: 1, json: { packed: 1, leftOut: [{ path: "OneDrive/thesis" }] } });
  });

  test("BusyBox unpacks a file with holes", async () => {
    succeeded(await withoutCluster(full, "root.1:/var/holes/small", "--to", pathOf("holes.tar")));
    const content = execFileSync("/bin/busybox", ["tar", "-xOf", pathOf("holes.tar"), "small"], { maxBuffer: 4 * mib });
    expect(content.equals(Buffer.concat([Buffer.alloc(2 * mib), Buffer.from("end")]))).toBe(true);
  });

  test("a name of the guest stays text, in a list and in a path", async () => {
    const { stdout } = succeeded(await withoutCluster(full, "root.1:/etc"));
    expect(stdout.trimEnd().split("\n")).toEqual([
      expect.stringMatching(/^TYPE/),
      expect.stringContaining(String.raw`a 'b'\n\u001b[2J$(reboot) ü`),
      expect.stringMatching(/ fstab$/),
      expect.stringMatching(/^file +0640 .* 8 B .* name$/),
    ]);
    succeeded(await withoutCluster(full, `root.1:/etc/${oddName}`, "--to", pathOf("odd.tar")));
    expect(inTar("odd.tar", oddName).toString()).toBe("odd");
  });

  test.for<[string, number, string, RegExp]>([
    ["root.1:/etc/none", 3, "NOT_FOUND", /has no root.1:\/etc\/none/],
    ["root.1:/var/home/anna", 3, "NOT_FOUND", /its files are on volume vg-root/],
    ["root.1:/var/holes", 2, "INVALID_ARGUMENT", /holes would add 2.* GiB .* holes\/vast[^]*--sparse/],
    ["root.1:/out/busybox", 3, "NOT_FOUND", /a link leads out of the volume/],
    ["root.5:/etc", 1, "FAILED", /LUKS[^]*vm restore/],
  ])("%s is refused, and leaves no file", async ([path, status, code, why]) => {
    expectRefusal(await withoutCluster(full, path, "--to", pathOf("refused.tar")), status, code, why);
    expect(leftOf("refused.tar")).toEqual([]);
  });

  test("a user of projects is refused", async () => {
    await json("project create shop");
    const { token } = await json("user add tina --role operator --project shop");
    const asTina = (line: string) =>
      run.cli([...line.split(" "), "--context", "tina"], { environment: { XDG_CONFIG_HOME: run.directory } });
    succeeded(await asTina(`login ${node.address} --token ${token}`));
    expectRefusal(await asTina("backup files db"), 1, "FORBIDDEN", /a user of projects[^]*vm restore/);
  });

  test("one changed byte in the backup gives an error, and no archive", async () => {
    const content = fs.readFileSync(full);
    const at = content.indexOf(largeFile.subarray(12 * mib, 12 * mib + 64));
    expect(at).toBeGreaterThan(0);
    content[at]! ^= 1;
    fs.writeFileSync(pathOf("damaged.vmbackup"), content);
    const outcome = await withoutCluster(pathOf("damaged.vmbackup"), "root.1:/large", "--to", pathOf("cut.tar"));
    expectRefusal(outcome, 1, "BACKUP_DAMAGED", /its content is wrong/);
    expect(leftOf("cut.tar")).toEqual([]);
  });

  test("a file that is pruned meanwhile is reported as gone", async () => {
    const isPacking = (): boolean =>
      leftOf("gone.tar").some((name) => name.startsWith("gone.tar") && fs.statSync(pathOf(name)).size > 0);
    const endpoint = await proxyBefore(minio, () => isPacking() && [404, "NoSuchKey"]);
    const outcome = await withoutCluster(...fromS3(endpoint), "root.1:/large", "--to", pathOf("gone.tar"));
    expectRefusal(outcome, 3, "NOT_FOUND", /has gone while it was read/);
    expect(leftOf("gone.tar")).toEqual([]);
  });

  test("QEMU has no root and no network, its overlays are private, and it dies with the command", async ({ skip }) => {
    skip(process.geteuid?.() !== 0, "only root can confine QEMU");
    fs.mkdirSync(pathOf("killed"));
    const env = { ...process.env, TMPDIR: pathOf("killed") };
    const command = spawn(process.execPath, [programFile, "backup", "files", full], { env, stdio: "ignore" });
    const ended = once(command, "exit");
    const overlaysOf = (pid: string): readonly string[] =>
      fs
        .readdirSync(`/proc/${pid}/fd`)
        .map((fd) => fs.readlinkSync(`/proc/${pid}/fd/${fd}`))
        .filter((path) => basename(path).startsWith("vl."));
    const findQemu = () =>
      fs
        .readFileSync(`/proc/${command.pid}/task/${command.pid}/children`, "utf8")
        .split(" ")
        .find((pid) => pid !== "" && overlaysOf(pid).length === 2);
    const pid = await eventually(findQemu, 120_000, "QEMU has its disks");
    // A stopped QEMU cannot end by itself when its sockets close.
    process.kill(Number(pid), "SIGSTOP");
    expect(isConfinedId(fs.statSync(`/proc/${pid}`).uid)).toBe(true);
    expect(fs.readFileSync(`/proc/${pid}/cmdline`, "utf8")).not.toMatch(/netdev|-nic/);
    for (const path of overlaysOf(pid)) expect(path.startsWith(pathOf("killed")), path).toBe(true);
    const [scratch = ""] = fs.readdirSync(pathOf("killed"));
    expect(fs.statSync(join(pathOf("killed"), scratch)).mode & 0o007).toBe(0);
    command.kill("SIGKILL");
    await ended;
    const isGone = (): boolean =>
      !fs.existsSync(`/proc/${pid}`) || /^State:\s+Z/m.test(fs.readFileSync(`/proc/${pid}/status`, "utf8"));
    await eventually(isGone, 30_000, "QEMU has ended");
  });
});
