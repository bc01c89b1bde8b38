import { copyFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readListen } from "../../../../../src/cli/flags/listen-address.ts";
import { nodeNameOf, reachableHost } from "../../../../../src/cli/work/machine/machine-choices.ts";
import { clockWarnings } from "../../../../../src/cli/work/machine/machine-preflight.ts";
import { locationIn, storeSettings } from "../../../../../src/cli/work/machine/node-file.ts";

test.each([
  ["PVE-1.example.org", "pve-1"],
  ["_my host_", "my-host"],
  ["localhost", "n1"],
  ["ü", "n1"],
  [`${"a".repeat(62)}-b`, "a".repeat(62)],
])("the host %s becomes the node %s", (host, name) => expect(nodeNameOf(host)).toBe(name));

test("the address is that of the default route, and none of a container engine", () => {
  const on = (...addresses: string[]) => addresses.map((address) => ({ address, internal: false }));
  const local = { lo: [{ address: "127.0.0.1", internal: true }], docker0: on("172.17.0.1") };
  const all = { ...local, eth0: on("fe80::1", "192.0.2.1"), vmbr0: on("2001:db8::1", "198.51.100.1") };
  const route = (device: string, metric: number) => `${device}\t00000000\t010200C0\t0003\t0\t0\t${metric}\t00000000\n`;
  expect(reachableHost(all, route("eth0", 600) + route("vmbr0", 100))).toBe("198.51.100.1");
  expect(reachableHost(all, "")).toBe("192.0.2.1");
  expect(reachableHost({ ...local, eth0: on("169.254.0.7", "2001:db8::1") }, "")).toBe("2001:db8::1");
  expect(reachableHost(local, "")).toBe("127.0.0.1");
});

test("--listen needs no port", () => {
  const read = ["192.0.2.1", "n1.example:9", "2001:db8::1", "[::]"].map(readListen);
  expect(read).toEqual(["192.0.2.1:7100", "n1.example:9", "[2001:db8::1]:7100", "[::]:7100"]);
});

test("a clock that is past or not synchronized gets a warning", () => {
  const later = Date.UTC(2030, 0);
  expect(clockWarnings(0, true)).toEqual([expect.stringContaining("1970-01-01")]);
  expect(clockWarnings(later, false)).toEqual([expect.stringContaining("not synchronized")]);
  expect([clockWarnings(later, true), clockWarnings(later, null)]).toEqual([[], []]);
});

test("the settings file of the package keeps its comments, and a name stays text", () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-settings-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "node.yaml");
  copyFileSync(new URL("../../../../../share/node.yaml", import.meta.url), file);
  const lines = readFileSync(file, "utf8").split("\n");
  const location = { id: "007", listen: "[2001:db8::1]:7100", advertise: undefined, dataDir: "/var/lib/blixard" };
  storeSettings(file, location, location.dataDir);
  expect(locationIn(file)).toEqual(location);
  expect(readFileSync(file, "utf8").split("\n")).toEqual(expect.arrayContaining(lines));
});
