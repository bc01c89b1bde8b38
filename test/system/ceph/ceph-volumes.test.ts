/** Snapshots, backups, clones and moves of VMs in Ceph (row D7). `ceph-disks.ts` explains pictures. */

import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";

import { directoryStore } from "../../../src/client/backup/file-store.ts";
import { latestArchive } from "../../../src/client/backup/vm-archive.ts";
import { writeArchive } from "../../../src/client/backup/vm-backup.ts";
import { latestTpmRecord, nvramOffsets, tpmBytes, variablesBytes } from "../../../src/base/nvram-format.ts";
import { DaemonSession } from "../../../src/client/session/daemon-session.ts";
import { noProgress } from "../../../src/client/session/progress.ts";
import { keyringText } from "../../../src/drivers/ceph/ceph-files.ts";
import { poolCaps } from "../../../src/drivers/ceph/ceph-rights.ts";
import { lackingPackages } from "../../../src/drivers/qemu/qemu-description.ts";
import { firmwareFiles } from "../../../src/drivers/disks/volumes/uefi-variables.ts";
import { CephDisks, draw, until } from "../support/ceph-disks.ts";
import { missingForCeph } from "../support/ceph.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { mib } from "../support/written-vm.ts";

const run = useRun();
let disks: CephDisks;

const at = (name: string): string => join(run.directory, name);
const give = (line: string) => disks.give(line);

/** Continues the chain of a VM as a schedule does. Returns the file, and the MiB that the worker has read for it. */
async function backUp(vm: string): Promise<{ path: string; readMib: number }> {
  const { uuid } = await disks.cluster.vm(vm);
  mkdirSync(at(uuid), { recursive: true });
  const path = at(`${uuid}/${readdirSync(at(uuid)).length}.vmbackup`);
  const meter = { diskReadBytes: 0, targetReadBytes: 0 };
  const source = { vm, base: await latestArchive(path, uuid), series: "main", meter };
  const daemon = new DaemonSession({ address: disks.cluster.any.address, timeoutMs: null, notify: () => {} });
  await writeArchive(daemon, source, noProgress, () => ({ store: directoryStore(), path })).finally(() =>
    daemon.close(),
  );
  return { path, readMib: meter.diskReadBytes / mib };
}

describe.skipIf((missingForQemu("qemu-img") ?? missingForCeph()) !== null)("volumes in Ceph", () => {
  beforeAll(async () => void (disks = await CephDisks.start(run, 2)));
  afterEach(() => disks.reset());
  afterAll(() => disks?.ceph.end());

  test("snapshots follow their VM, and a rollback keeps the former content", async () => {
    const vm = await disks.create("db", "La..bbbb....");
    await give("snapshot create db one");
    await draw(vm, " c  ....   d");
    await give("vm stop db --force --wait");
    await give("vm migrate db --to n2 --wait");
    const { former } = await give("snapshot restore db one --yes");
    expect(await disks.inCeph("db")).toBe("La..bbbb....");
    expect(await disks.inCeph("db", former)).toBe("Lc.........d");
    await give(`vm clone db old --snapshot ${former} --node n1`);
    expect(await disks.inCeph("old")).toBe("Lc.........d");
    await give(`snapshot delete db ${former} --yes`);
    expect(await disks.snapshotsOf("db")).toEqual([expect.stringMatching(/^one /)]);
    const { stdout, stderr } = succeeded(await disks.attempt("vm start db --accept-data-loss --wait"));
    expect(stdout + stderr).toContain("loses nothing");
    expect(await disks.inCeph("db")).toBe("La..bbbb....");
  });

  test("backups of a running and a stopped VM are restored as a new VM and in place", async () => {
    const vm = await disks.create("saved", "La...b");
    const full = await backUp("saved");
    await draw(vm, "  c  .");
    const running = await backUp("saved");
    await draw(vm, "    d");
    await give("vm stop saved --wait");
    const stopped = await backUp("saved");
    // In Ceph, a stop loses QEMU's list of changes, so the third backup reads all data.
    expect([full, running, stopped].map(({ readMib }) => readMib)).toEqual([3, 1, 4]);
    expect(await disks.inBackup(stopped.path)).toBe("Lac.d.");
    await give(`vm restore ${running.path} --name again --node n2`);
    expect(await disks.inCeph("again")).toBe("Lac...");

    const { former } = await give(`vm restore ${full.path} --in-place --yes`);
    expect([await disks.inCeph("saved"), await disks.inCeph("saved", former)]).toEqual(["La...b", "Lac.d."]);
    expect(await disks.inBackup((await backUp("saved")).path)).toBe("La...b");
    await disks.holdsAreGone("saved");
  });

  test("a VM moves into Ceph and back, with its snapshots", async () => {
    const vm = await disks.create("web", "La...b", "--node n1");
    await give("snapshot create web one");
    await draw(vm, " .c");
    await give("vm stop web --force --wait");
    const snapshots = await disks.snapshotsOf("web");
    await give("vm migrate web --storage big --wait");
    expect([await disks.inCeph("web"), await disks.inCeph("web", "one")]).toEqual(["L.c..b", "La...b"]);
    expect(await disks.snapshotsOf("web")).toEqual(snapshots);
    await until("the files are deleted", async () => expect(existsSync(await vm.diskPath())).toBe(false));
    await give("vm migrate web --storage default --wait");
    expect([await disks.inFiles("web"), await disks.inFiles("web", "one")]).toEqual(["L.c..b", "La...b"]);
    expect(await disks.snapshotsOf("web")).toEqual(snapshots);
    await until("the image is deleted", async () => expect(await disks.images()).toEqual([]));
  });

  test("a quota counts the disks, and a deletion removes only the image and the user of its VM", async () => {
    const { ceph } = disks;
    await give("project create shop --disk 5");
    await disks.create("till", "La.", "--storage big --project shop");
    for (const line of ["vm clone till second", "vm resize till --disk 6", "volume create till data --size 3"])
      expectRefusal(await disks.attempt(line), 6, "NO_CAPACITY", /shop/);
    const namespace = dirname(await disks.imageOf("till"));
    const foreign = [`${ceph.pool}/foreign`, `${namespace}/foreign`];
    for (const spec of foreign) await ceph.admin("rbd", "import", "--no-progress", at("loader.raw"), spec);
    await give("vm delete till --yes --wait");
    await until("the image is deleted", async () => expect(await disks.images()).toEqual([]));
    await until("the user is deleted", async () =>
      expect(await ceph.admin("ceph", "auth", "ls")).not.toMatch(/^client\.blixard-/m),
    );
    // This waits until the worker has ended the deletion.
    await until("the pool is unused", () => give("pool remove big"));
    await give(`pool add big ${ceph.flags.join(" ")}`);
    for (const spec of foreign) {
      expect(disks.pictureOf(await disks.contentOf(spec))).toBe("L");
      await ceph.admin("rbd", "rm", "--no-progress", spec);
    }
    await ceph.admin("rbd", "namespace", "remove", namespace);
  });

  test("a running VM moves through a local pool and two pools in Ceph, and stays bound", async () => {
    const { ceph, cluster } = disks;
    await ceph.admin("ceph", "osd", "pool", "create", "more", "4");
    await ceph.admin("rbd", "pool", "init", "more");
    const key = await ceph.admin("ceph", "auth", "get-or-create-key", "client.more", ...poolCaps("more"));
    writeFileSync(at("keyring"), keyringText("more", key.trim()));
    await give(`pool add other --ceph more --ceph-config ${ceph.configFile} --ceph-keyring ${at("keyring")} --size 64`);
    mkdirSync(at("nvme"));
    await give(`pool add fast ${at("nvme")} --node n1`);
    const vm = await disks.create("busy", "La...", "--node n1 --storage fast --failover never");
    await give("snapshot create busy one");
    const snapshots = await disks.snapshotsOf("busy");
    const { failover } = await cluster.vm("busy");
    const localDisks = () => readdirSync(at("nvme"), { recursive: true }).filter((path) => `${path}`.endsWith(".raw"));
    expectRefusal(await disks.attempt("vm migrate busy --storage big --live"), 6, "WRONG_STATE", /while it runs/);
    expectRefusal(await disks.attempt("vm migrate busy --storage big --to n2"), 6, "WRONG_STATE");
    for (const [storage, picture] of Object.entries({ big: "  b", other: "   c", fast: "    d" })) {
      const moved = await give(`vm migrate busy --storage ${storage} --wait`);
      expect(moved.vm).toMatchObject({ observed: "running", storage, failover });
      await draw(vm, picture);
      await until("the former files are deleted", async () =>
        expect(localDisks()).toHaveLength(storage === "fast" ? 2 : 0),
      );
    }
    const pictures = localDisks()
      .sort()
      .map((path) => disks.pictureOf(readFileSync(at(`nvme/${path}`))));
    expect(pictures).toEqual(["Labcd", "La..."]);
    expect(await disks.snapshotsOf("busy")).toEqual(snapshots);
    await until("the images are deleted", async () => expect(await disks.images("", "more")).toEqual([]));
  });

  test("clones and imports go into and out of Ceph, and start", async () => {
    await disks.create("first", "La...b");
    await give("vm clone first near --node n1 --start --wait");
    await give("vm clone first local --node n2 --storage default");
    await give("vm clone local back --node n2 --storage big");
    await give(`vm export local ${at("local.vm")}`);
    await give(`vm import ${at("local.vm")} --name imported --storage big`);
    const disk = "<disk type='file'><driver type='raw'/><source file='old.raw'/><target dev='sda' bus='sata'/></disk>";
    const machine = `<name>old</name><memory unit='MiB'>32</memory><os><type>hvm</type></os><devices>${disk}</devices>`;
    writeFileSync(at("old.xml"), `<domain type='kvm'>${machine}</domain>`);
    writeFileSync(at("old.raw"), await disks.contentOf(await disks.imageOf("first")));
    await give(`vm import ${at("old.xml")} --storage big`);
    expect(await disks.inFiles("local")).toBe("La...b");
    for (const name of ["near", "back", "imported", "old"]) expect(await disks.inCeph(name), name).toBe("La...b");
    await disks.holdsAreGone("first");
  });

  test("several disks keep their content through growth at rest, a rollback and a restore", async () => {
    const vm = await disks.create("many", "La");
    await give("volume create many data --size 2");
    await draw(vm, "bc", 2);
    await give("vm stop many --force --wait");
    await give("snapshot create many small");
    await give("vm resize many --volume root --disk 3");
    const { path } = await backUp("many");
    await give("volume create many logs --size 1");
    await give("vm start many --wait");
    expect(await disks.inCeph("many")).toBe("..bcLa..");
    await draw(vm, " de", 4);
    await draw(vm, "f", 7);
    await give("vm stop many --force --wait");
    await give("volume detach many data");
    await give("volume delete many data --yes");
    await give("snapshot create many later");
    expect(await disks.inCeph("many", "later")).toBe("....Ldef");
    await give("snapshot restore many small --yes");
    expect(await disks.inCeph("many")).toBe("....La.fbc");
    await give(`vm restore ${path} --in-place --yes --start --wait`);
    // The disk that is newer than the backup stays.
    expect(await disks.inCeph("many")).toBe("....La.fbc");
    await give(`vm restore ${path} --name grown --start --wait`);
    expect(await disks.inCeph("grown")).toBe("..bcLa.");
  });

  test("a snapshot on another worker stays there, and can be cloned", async () => {
    const vm = await disks.create("far", "La", "--node n1 --replicas 2");
    expectRefusal(await disks.attempt("vm migrate far --storage big"), 2, "INVALID_ARGUMENT", /--replicas 1/);
    await give("vm set far --replicas 1");
    await give("snapshot create far one");
    await draw(vm, " b");
    await give("vm stop far --force --wait");
    await give("vm migrate far --to n2 --wait");
    await give("vm migrate far --storage big --wait");
    expectRefusal(await disks.attempt("snapshot restore far one --yes"), 6, "WRONG_STATE", /Clone/);
    await give("vm clone far early --snapshot one");
    expect([await disks.inCeph("far"), await disks.inCeph("early")]).toEqual(["Lb", "La"]);
    await give("vm migrate far --to n1 --wait");
    expectRefusal(await disks.attempt("vm migrate far --storage default --wait"), 6, "WRONG_STATE", /another worker/);
    expect(await disks.inFiles("far", "one")).toBe("La");
  });

  test.skipIf(lackingPackages().length > 0)("UEFI variables and the TPM stay with their VM", async () => {
    const nvramOf = async (name: string) => {
      const content = await disks.contentOf(await disks.imageOf(name));
      const variables = content.subarray(nvramOffsets.uefi).subarray(0, variablesBytes);
      const tpm = latestTpmRecord(content.subarray(nvramOffsets.tpm).subarray(0, tpmBytes))!.state;
      return { content, variables, tpm };
    };
    await disks.cluster.any.json(["image", "import", at("loader.raw"), "--name", "efi", "--ready", "BdsDxe: "]);
    const pc = "--firmware uefi --tpm --memory 128 --offline --boot-deadline 10m --stop-timeout 1s";
    await give(`vm create pc --image efi ${pc} --storage big --node n1`);
    // The firmware waits for Ceph thousands of times at its first boot.
    await give("vm wait pc --timeout 10m");
    await give("vm stop pc --wait");
    const first = await nvramOf("pc");
    expect(first.variables.equals(readFileSync(firmwareFiles.uefi.variables))).toBe(false);
    await give("snapshot create pc one");
    await give(`vm restore ${(await backUp("pc")).path} --name twin`);
    await give("vm migrate pc --to n2 --wait");
    await give("vm start pc --wait");
    await give("vm stop pc --wait");
    // The seeds of a TPM are random, and never change. So most of two states of one TPM is equal.
    const { tpm } = await nvramOf("pc");
    const fresh = [...tpm.keys()].filter(
      (from) => from % 32 === 0 && !first.tpm.includes(tpm.subarray(from, from + 32)),
    );
    expect(fresh.length).toBeGreaterThan(0);
    expect(fresh.length).toBeLessThan(10);
    await give("snapshot restore pc one --yes");
    for (const name of ["pc", "twin"]) expect((await nvramOf(name)).content.equals(first.content), name).toBe(true);
  });
});
