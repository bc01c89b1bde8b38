/** The place of the packaged unit among the services of a server, as systemd computes it. */

import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { mountPointsOf } from "../../../../src/drivers/mount-order.ts";
import { skipWithout } from "../../../optional-programs.ts";

const read = (path: string): string => readFileSync(new URL(`../../../../${path}`, import.meta.url), "utf8");
const unit = (...lines: readonly string[]): string => ["[Unit]", ...lines, ""].join("\n");
const service = (...lines: readonly string[]): string => unit(...lines, "[Service]", "ExecStart=/bin/true");
const beforeRemote = ["Before=remote-fs-pre.target", "Wants=remote-fs-pre.target"];
const early = ["DefaultDependencies=no", "Conflicts=shutdown.target"];

/** They have the order of their packages. */
const needed: Readonly<Record<string, string>> = {
  "ceph-osd@0.service": service("After=network-online.target", ...beforeRemote),
  // cephadm orders its daemons only before the target of their cluster.
  "ceph-c1@osd.1.service": service("After=network-online.target", "Before=ceph-c1.target"),
  "ceph-c1.target": unit("Before=ceph.target"),
  "ceph.target": unit(),
  "iscsid.service": service(...early, "After=network-online.target", ...beforeRemote),
  "open-iscsi.service": service(...early, "After=iscsid.service", ...beforeRemote),
  "multipathd.service": service(...early),
  "blk-availability.service": service(...early, "After=iscsid.service"),
  "mnt-iscsi.mount": unit("[Mount]", "What=tmpfs", "Where=/mnt/iscsi", "Type=tmpfs", "Options=_netdev"),
  "wg-quick@wg0.service": service("After=network-online.target nss-lookup.target"),
};

beforeEach((context) => skipWithout(context, "systemd-analyze", "systemd", "setpriv"));

/** Returns a function that runs a program of systemd on a machine that boots these units beside the daemon. */
function machineWith(units: Readonly<Record<string, string>>) {
  const directory = mkdtempSync(join(tmpdir(), "blixard-units-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  chmodSync(directory, 0o755);
  const [, dropIn = ""] = /```ini\n(\[Unit\]\nAfter=wg-quick[^`]*)```/.exec(read("docs/how-to/maintenance.md")) ?? [];
  const wanted = ["blixard.service", "remote-fs.target", ...Object.keys(units)];
  const files = {
    ...units,
    "blixard.service": read("share/systemd/blixard.service").replaceAll(/^(Exec\w+)=.*/gm, "$1=/bin/true"),
    "blixard.service.d/override.conf": dropIn,
    "multi-user.target.d/wanted.conf": unit(`Wants=${wanted.join(" ")}`),
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  // Not a skip: systemd refuses `--test` as root.
  const prefix = process.getuid?.() === 0 ? ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] : [];
  const env = { PATH: process.env["PATH"], SYSTEMD_UNIT_PATH: `${directory}:/lib/systemd/system` };
  return (...command: readonly string[]) => {
    const [file = "", ...args] = [...prefix, ...command];
    return spawnSync(file, args, { env, encoding: "utf8", maxBuffer: 64 * 1024 * 1024 });
  };
}

/** Returns the units that the daemon depends on in this way, also through others. */
function dependencies(dump: string, kind: RegExp): readonly string[] {
  const parts = dump.split(/^\t-> Unit /m).map((part) => [part.slice(0, part.indexOf(":\n")), part] as const);
  const partByUnit = new Map(parts);
  const found = new Set(["blixard.service"]);
  for (const name of found)
    for (const [, key = "", other = ""] of partByUnit.get(name)?.matchAll(/^\t\t(\w+): (\S+) \(/gm) ?? [])
      if (kind.test(key)) found.add(other);
  return [...found];
}

const boot = ["systemd", "--test", "--system", "--no-pager", "--unit=multi-user.target"];

test("storage, and a tunnel with the drop-in of the manual, stop after the daemon, and there is no cycle", () => {
  const run = machineWith(needed);
  const { stdout, stderr } = run(...boot);
  expect(dependencies(stdout, /^After$/)).toEqual(expect.arrayContaining(Object.keys(needed)));
  expect(stderr).not.toMatch(/cycle/i);
  const verified = run("systemd-analyze", "verify", "--man=no", "multi-user.target", "blixard.service");
  expect(verified.stderr).not.toMatch(/cycle|blixard/i);
});

test("the daemon starts on a machine that has none of them, and requires no mount", () => {
  const { stdout } = machineWith({})(...boot);
  expect(stdout).toContain("Action: blixard.service -> start");
  const required = dependencies(stdout, /^(Requires|Requisite|BindsTo)$/);
  expect(required).toContain("sysinit.target");
  expect(required.filter((name) => /ceph|iscsi|remote|multipath|blk-|mnt/.test(name))).toEqual([]);
});

test("a directory needs each mount that its paths cross", () => {
  const points = ["/", "/mnt", "/mnt/nv", "/mnt/nvme", "/mnt/nvme", "/srv/my\\040disk", "/mnt/nvme/other"];
  const mounts = points.map((point) => `/dev/sda ${point} xfs rw 0 0\n`).join("");
  const paths = ["/mnt/nvme/blixard-n1", "/srv/my disk"];
  expect(mountPointsOf(paths, mounts)).toEqual(["/mnt", "/mnt/nvme", "/srv/my disk"]);
});
