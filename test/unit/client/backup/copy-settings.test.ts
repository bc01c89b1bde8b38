/** The settings of clones and of restored VMs (row D6). */

import { expect, test } from "vitest";
import { type Copying, copyOf, withIdentity } from "../../../../src/client/backup/copy-settings.ts";
import { UserError } from "../../../../src/base/errors.ts";
import { commandProblem } from "../../../../src/core/state-machine/check-command.ts";
import { planVm } from "../../../../src/core/state-machine/decisions/placement/plan.ts";
import type { Command } from "../../../../src/core/state-machine/model/commands.ts";
import {
  guestNics,
  instanceIdOf,
  originOf,
  withoutOrigin,
} from "../../../../src/core/state-machine/model/vms/guest-identity.ts";
import { newestLevel } from "../../../../src/core/state-machine/model/level.ts";
import type { VmSpec } from "../../../../src/core/state-machine/model/records.ts";
import { StateLog, uuidFor, worker } from "../../core/state-machine/state-log.ts";

const boot = { firmware: "bios", machine: "pc-q35-7.2" };
const plain = { name: "db", driver: "qemu", cpus: 1, memoryMib: 128, diskMib: 8, image: "default", boot };
const exclusive = {
  ...plain,
  nics: [{}, { bridge: "br0", mac: "52:54:00:aa:bb:cc", addresses: ["10.0.0.5/24"] }],
  publish: [{ protocol: "tcp", address: "127.0.0.1", port: 8081, guestPort: 80 }],
  health: { probe: { kind: "http", port: 80, path: "/" }, intervalMs: 1_000, timeoutMs: 1_000, threshold: 3 },
  labels: ["app=db"],
  place: { strategy: "bin-pack", apart: ["app=db"] },
  devices: ["0000:01:00.0"],
  cloudInit: { hostname: "shop", userData: "#!/bin/sh", networkConfig: "{}", metaData: '{"instance-id":"i-1","a":1}' },
} as unknown as VmSpec;
const creation = (spec: VmSpec): Command => ({ kind: "vm-create", spec, uuid: uuidFor(spec.name), start: false });

/** Creates a copy in a cluster with so many workers. Returns the settings that it lacks. */
async function lacking(workers: number, asked: Partial<Copying>, hasOriginal = true): Promise<readonly string[]> {
  const log = new StateLog();
  log.accept({ kind: "cluster-init", clusterId: "c", level: newestLevel });
  for (let index = 1; index <= workers; index += 1)
    log.accept({ ...worker(`n${index}`), drivers: ["qemu"], bridges: ["br0"] } as Command);
  if (hasOriginal) log.accept(creation(exclusive));
  const { spec, leftOut } = await copyOf({ ...exclusive, name: "copy" } as VmSpec, {
    isClone: false,
    isBeside: hasOriginal,
    refusalOf: async (wanted) => {
      expect(commandProblem(creation(wanted), newestLevel)).toBeNull();
      const { refusal } = planVm(log.state, wanted);
      return refusal && new UserError(refusal.code, refusal.message);
    },
    ...asked,
  });
  log.accept(creation(spec));
  return leftOut.map(({ setting }) => setting);
}

test("without its original, a restored VM has all settings but those that the user leaves out", async () => {
  expect(await lacking(1, {}, false)).toEqual([]);
  expect(await lacking(1, { publish: false }, false)).toEqual(["publish", "health"]);
  expect(await lacking(1, { address: false }, false)).toEqual(["network", "network-config"]);
});

test("beside its original, a restored VM keeps what a worker has a place for", async () => {
  expect(await lacking(2, {})).toEqual(["network", "device", "network-config"]);
  expect((await lacking(1, {})).join(" ")).toBe("network label placement publish health device network-config");
});

test("a setting that the user asks for is not left out", async () => {
  await expect(lacking(1, { publish: true })).rejects.toThrow(/8081/);
  await expect(lacking(2, { address: true })).rejects.toThrow(/52:54:00:aa:bb:cc/);
});

test("a clone also lacks the identity of the guest, and user data that has run", async () => {
  const clone = { isClone: true, address: false };
  const lacks = "network device network-config hostname meta-data";
  expect((await lacking(2, clone)).join(" ")).toBe(lacks);
  expect((await lacking(2, { ...clone, skipsUserData: true })).join(" ")).toBe(`${lacks} user-data`);
});

test("beside its original, a copy has the shared folders only on request", async () => {
  const original = { ...plain, folders: [{ name: "data", path: "/srv/data" }] } as unknown as VmSpec;
  const hasFolders = async (asked: Partial<Copying>) =>
    "folders" in
    (await copyOf(original, { isClone: true, isBeside: true, refusalOf: async () => null, ...asked })).spec;
  const cases = [{}, { isClone: false }, { shares: true }, { isClone: false, isBeside: false }];
  expect(await Promise.all(cases.map(hasFolders))).toEqual([false, false, true, true]);
});

const [first, second, third] = ["1", "2", "3"].map((digit) => `00000000-0000-4000-8000-00000000000${digit}`) as [
  string,
  string,
  string,
];

test("every restore in a row has the identity of the first VM, and its MAC address on the user network", () => {
  const spec = { ...plain, nics: [{}, { bridge: "br0" }] } as unknown as VmSpec;
  const again = withIdentity({ ...withIdentity(spec, first), name: "other" } as VmSpec, second);
  expect([instanceIdOf(again, third), again.cloudInit?.hostname]).toEqual([first, "db"]);
  expect(originOf(again.cloudInit)).toEqual({ uuid: first, macs: ["52:54:00:00:00:01", "52:54:01:00:00:01"] });
  expect(guestNics(again, third).map(({ mac }) => mac)).toEqual(["52:54:00:00:00:01", "52:54:01:00:00:03"]);
  expect(withoutOrigin(again.cloudInit ?? {})).toEqual({ hostname: "db" });
});

test("an identity that the user has given stays", () => {
  const restored = withIdentity(exclusive, first);
  expect(instanceIdOf(restored, second)).toBe("i-1");
  expect(withoutOrigin(restored.cloudInit ?? {})).toEqual(exclusive.cloudInit);
});

test("a copy in a pool that all workers reach has no replica", async () => {
  const original = { ...plain, storage: "big", replicas: 2 } as unknown as VmSpec;
  const copying = { isClone: true, isBeside: false, refusalOf: async () => null };
  expect((await copyOf(original, copying)).spec).toEqual(original);
  expect(await copyOf(original, { ...copying, isCephPool: true })).toEqual({
    spec: { ...plain, storage: "big" },
    leftOut: [expect.objectContaining({ setting: "replicas" })],
  });
});

test("a copy keeps the pool of its original, unless no worker has that", async () => {
  const original = { ...plain, storage: "fast" } as unknown as VmSpec;
  const copying = { isClone: false, isBeside: false, refusalOf: async () => null };
  expect(await copyOf(original, copying)).toEqual({ spec: original, leftOut: [] });
  const { spec, leftOut } = await copyOf(original, { ...copying, lacksPool: true });
  expect({ spec, leftOut }).toEqual({ spec: plain, leftOut: [expect.objectContaining({ setting: "storage" })] });
});
