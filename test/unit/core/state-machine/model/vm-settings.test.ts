/**
 * Every setting in the table reaches every place: flags, request, state, `vm set`, `apply`, `export`, `vm status` and
 * the manual. Each setting takes this whole way with the code of the command line and of the daemon.
 */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Parser } from "@oclif/core";
import { afterAll, expect, test } from "vitest";

import { wholeWorkloads } from "../../../../../src/client/apply/whole-export.ts";
import { wantedWorkloads } from "../../../../../src/client/apply/workloads.ts";
import { changeableSettings } from "../../../../../src/client/settings/change-flags.ts";
import { settingFlags } from "../../../../../src/client/settings/setting-flags.ts";
import { comesFromFile, flagsOf } from "../../../../../src/client/settings/setting-forms.ts";
import { plain } from "../../../../../src/cli/terminal/paint.ts";
import { vmStatus } from "../../../../../src/cli/views/vms/vm-view.ts";
import { clusterYaml, exportCluster, omissionsOf } from "../../../../../src/client/apply/workload-export.ts";
import { readClusterFile } from "../../../../../src/client/apply/cluster-file.ts";
import { readItems, requestOf, vmFlags } from "../../../../../src/cli/commands/apply.ts";
import VmCreate, { specOf, type VmFlags } from "../../../../../src/cli/commands/vm/create.ts";
import VmSet from "../../../../../src/cli/commands/vm/set.ts";
import { specShape } from "../../../../../src/core/state-machine/decisions/vms/vm-spec.ts";
import { levels, newestLevel } from "../../../../../src/core/state-machine/model/level.ts";
import type { VmRecord, VmSpec } from "../../../../../src/core/state-machine/model/records.ts";
import { withNewDisk } from "../../../../../src/core/state-machine/model/disks/vm-disks.ts";
import { withNvramBehind } from "../../../../../src/core/state-machine/model/disks/volume-layout.ts";
import { withNextSettings } from "../../../../../src/core/state-machine/model/vms/vm-size.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { vmSpecOf } from "../../../../../src/daemon/services/vms/requested-spec.ts";
import { vmView } from "../../../../../src/daemon/services/views.ts";
import { planOf } from "../../../../../src/daemon/services/vms/vm-plan.ts";
import { patchFor } from "../../../../../src/daemon/services/vms/vm-settings.ts";
import {
  readVmCreateRequest,
  readVmResponse,
  type VmCreateRequest,
  type VmResponse,
  type VmView,
  writeVmCreateRequest,
  writeVmResponse,
} from "../../../../../src/transport/messages.generated.ts";
import { decode, encode } from "../../../../../src/transport/wire.ts";
import {
  differingSettings,
  type Need,
  plainSettings,
  type PlainType,
  type SettingName,
  settingNames,
  vmSettings,
} from "../../../../../src/core/state-machine/model/vms/vm-settings.ts";
import { StateLog, name, report, worker } from "../state-log.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-settings-"));
afterAll(() => rmSync(scratch, { recursive: true }));

function file(fileName: string, text: string): string {
  writeFileSync(join(scratch, fileName), text);
  return join(scratch, fileName);
}

/** A value of each setting that is not plain, for its first flag. */
const samples: Partial<Record<SettingName, string>> = {
  image: "second",
  cpus: "3",
  memory: "700",
  disk: "40",
  volume: "data=8",
  network: "bridge=br0,vlan=7",
  publish: "udp:8080:80",
  share: "www=/srv/www",
  device: "0000:01:00.0",
  restart: "always",
  health: "console:ready",
  label: "app=web",
  placement: "bin-pack",
  hostname: "shop.example",
  "ssh-key": file("key.pub", "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl anna\n"),
  "password-file": file("password", "secret\n"),
  "user-data": file("user-data", "#!/bin/sh\necho secret\n"),
  "meta-data": file("meta-data", "word: secret\n"),
  "network-config": file("network-config", "version: 2 # secret\n"),
};

function plainSample(type: PlainType): string {
  switch (type.kind) {
    case "count":
      return `=${type.most}`;
    case "duration":
      return "=7h";
    case "switch":
      return "";
    case "name":
      return "=shop";
    case "word":
      return `=${type.example}`;
    case "choice":
      return `=${type.options.at(-1)}`;
    case "text":
      return "=yes: # no";
    case "rules":
      return "=tcp:22,from=fd00::/64";
  }
}

function sampleOf(setting: SettingName): string {
  const { type } = vmSettings[setting];
  if (type === undefined) expect(samples, "a setting that is not plain needs a sample").toHaveProperty([setting]);
  return `--${flagsOf(setting)[0]}${type === undefined ? `=${samples[setting]}` : plainSample(type)}`;
}

/** Each request is made once, because the hash of a password has a random salt. */
const requests = new Map<unknown, Buffer>();

/** The sample of `failover` binds the VM, which applies at once. With a new `storage`, `storedIn` shows what waits. */
const inRecordAtOnce: readonly string[] = ["publish", "failover", "storage"];

/** A cluster with the running VM `web`, which boots from an ISO image, and so can have every setting. */
class Stage {
  readonly log = StateLog.started(newestLevel);
  /** Plans and requests need nothing of a daemon but its state. */
  readonly #parts = {
    groupMember: { state: this.log.state },
    clusterId: () => "c",
    askOwner: async () => ({ hasData: true }),
  } as unknown as Parameters<typeof planOf>[0];

  constructor() {
    this.log.accept({
      ...worker("n1", { drivers: ["qemu"], cpus: 8, memoryMib: 4_096, diskMib: 999 }),
      bridges: ["br0"],
    } as never);
    this.log.accept({ kind: "project-create", name: name("shop"), limits: {} });
    // It has room for a replica, but not for the VM.
    this.log.accept(worker("n2", { drivers: ["qemu"], memoryMib: 1, diskMib: 999 }));
    const sizes = { sizeMib: 999, snapshotMib: 0, totalMib: 999, freeMib: 999 };
    const pools = [{ name: name("shop"), kind: "directory", path: "/mnt/shop", ...sizes }] as const;
    this.log.accept({ kind: "worker-report", node: "n1", pools });
    for (const [at, image] of ["first", "second", "shop"].entries()) {
      const manifest = {
        iso: { sha256: "1".repeat(64), bytes: 1 },
        boot: { firmware: "bios", machine: "pc-q35-7.2" },
      } as const;
      this.log.accept({ kind: "image-add", name: name(image), digest: String(at).repeat(64), manifest, node: "n1" });
    }
  }

  get vm(): VmRecord {
    return getVm(this.log.state, "web")!;
  }

  get view(): VmView {
    return this.#response().vm!;
  }

  get status(): string {
    return vmStatus(this.#response()).text(plain)!;
  }

  #response(): VmResponse {
    return decode(readVmResponse, encode(writeVmResponse, { vm: vmView(this.log.state, this.vm, "n1", { pid: 0 }) }));
  }

  /** `flags`: those of `vm create`, or a request. */
  command(flags: unknown) {
    const asked = () => ("memoryMib" in Object(flags) ? (flags as VmCreateRequest) : specOf("web", flags as VmFlags));
    if (!requests.has(flags)) requests.set(flags, encode(writeVmCreateRequest, asked()));
    const request = decode(readVmCreateRequest, requests.get(flags)!);
    const volumes = request.disks.length === 0 ? {} : { volumes: request.disks };
    return {
      kind: "vm-create",
      spec: vmSpecOf(this.#parts, request),
      uuid: "uuid-web",
      start: true,
      ...volumes,
    } as const;
  }

  create(flags: unknown): this {
    this.log.accept(this.command(flags));
    this.log.accept(report("web", "running", 1, { node: "n1", uuid: "uuid-web" }));
    return this;
  }

  set(setting: SettingName, flags: unknown): void {
    const { spec, volumes = [] } = this.command(flags);
    this.log.accept({
      kind: "vm-set",
      name: spec.name,
      ...patchFor(this.vm, [setting], volumes.reduce(withNewDisk, spec)),
    });
  }

  async differences(flags: unknown): Promise<readonly string[]> {
    const { differences, change } = await planOf(this.#parts, this.command(flags), { deadlineMs: 5_000 } as never);
    expect(change?.refusal).toBeNull();
    return [...differences!, ...change!.further].map(({ setting }) => setting);
  }
}

async function parsed(...words: readonly string[]): Promise<unknown> {
  const isNamed = (word: string): boolean => words.some((other) => other.split("=")[0] === word.split("=")[0]);
  const base = ["--image=first", "--disk=16"].filter((word) => !isNamed(word));
  return (await Parser.parse([...base, ...words], { flags: VmCreate.flags })).flags;
}

/** A new VM has its NVRAM before its disks, and a VM that gets one later has it behind them. */
function withoutOffsets(spec: VmSpec): object {
  const { nvram, disks } = spec;
  return nvram === undefined ? spec : { ...spec, nvram: true, disks: disks?.map((it) => ({ ...it, offsetMib: 0 })) };
}

test.each(changeableSettings)("%s is created, compared, changed, shown and exported", async (setting) => {
  const { needs, isKept } = vmSettings[setting];
  const without = await parsed();
  const flags = await parsed(sampleOf(setting));
  const stage = new Stage().create(without);
  const created = new Stage().create(flags);
  const before = stage.vm.spec;
  const status = stage.status;
  expect(differingSettings(before, created.vm.spec)).toEqual([setting]);
  expect(created.status).not.toBe(status);

  expect(await stage.differences(flags)).toEqual([setting]);
  stage.set(setting, flags);
  expect(withoutOffsets(withNextSettings(stage.vm).spec)).toEqual(withoutOffsets(created.vm.spec));
  const isAtOnce = needs === "nothing" || inRecordAtOnce.includes(setting);
  expect(differingSettings(before, stage.vm.spec)).toEqual(isAtOnce ? [setting] : []);
  if (needs === "first-boot") expect(stage.status).not.toContain("next start");
  else if (!isAtOnce) expect(stage.status).toMatch(new RegExp(`^next start +${setting} `, "m"));
  expect(await stage.differences(flags)).toEqual([]);
  expect(JSON.stringify([stage.view, created.view])).not.toMatch(/secret|\$2y\$/);

  const yaml = clusterYaml(exportCluster([stage.view], []), omissionsOf([stage.view]));
  const [exported] = await readClusterFile(file("cluster.yaml", yaml), { vm: vmFlags, service: {} });
  expect(await stage.differences(exported!.flags)).toEqual([]);
  if (comesFromFile(setting)) expect(yaml).toContain(`  # Not in this file: ${setting}.`);
  else expect(new Stage().create(exported!.flags).vm.spec).toEqual(created.vm.spec);

  if (setting === "disk" || setting === "volume") return;
  expect(await stage.differences(without)).toEqual(isKept === true ? [] : [setting]);
  stage.set(setting, without);
  // The NVRAM stays, with its content.
  expect(stage.vm.spec).toEqual(created.vm.spec.nvram === undefined ? before : withNvramBehind(before));
  expect(stage.vm.next).toBeUndefined();
});

test.each(changeableSettings)("%s is in the typed fields of answers", async (setting) => {
  const { needs, isSecret } = vmSettings[setting];
  const without = await parsed();
  const flags = await parsed(sampleOf(setting));
  const stage = new Stage().create(without);
  const created = new Stage().create(flags);
  const before = stage.view.settings;
  expect(created.view).toMatchObject({ nextSettings: null, hiddenSettings: isSecret === true ? [setting] : [] });
  const copy = new Stage().create(created.view.settings).vm.spec;
  expect(copy).toEqual(isSecret === true ? stage.vm.spec : created.vm.spec);

  stage.set(setting, flags);
  const { settings, nextSettings, pendingSettings } = stage.view;
  expect(nextSettings ?? settings).toEqual(created.view.settings);
  const waits = needs === "next-start" && !inRecordAtOnce.includes(setting);
  expect(pendingSettings).toEqual(waits ? [setting] : []);
  if (waits) expect(settings).toEqual(before);
});

test.each(changeableSettings)("%s is in the file of `export --all`", async (setting) => {
  const created = new Stage().create(await parsed(sampleOf(setting)));
  const yaml = clusterYaml(wholeWorkloads([created.view], []), omissionsOf([created.view], true));
  expect(yaml).not.toContain("# Not in this file");
  const path = file("whole.yaml", yaml.replace(`secrets/vms/web/${setting}`, samples[setting] ?? ""));
  // With all secrets at hand, the cluster is not asked.
  const [wanted] = await wantedWorkloads(null as never, await readItems(path), requestOf);
  const copy = new Stage().create(wanted!.request);
  expect(clusterYaml(wholeWorkloads([copy.view], []), omissionsOf([copy.view], true))).toBe(yaml);
  if (setting === "password-file") expect(copy.view.hiddenSettings).toEqual([setting]);
  else expect({ failover: "lease", ...copy.vm.spec }).toEqual({ failover: "lease", ...created.vm.spec });
});

test("every field of a specification and every flag of `vm create` belongs to a setting", () => {
  const fields = new Set<string>(settingNames.flatMap((setting) => vmSettings[setting].fields));
  expect(specShape.map(({ name: field }) => field).filter((field) => !fields.has(field))).toEqual([
    "name",
    "timeoutMs",
    "boot",
    "isPinChosen",
    "nicSlots",
    "nvram",
    "restoredFrom",
    "validation",
  ]);
  const ofVms = settingNames.filter((setting) => vmSettings[setting].isOfServices !== true).flatMap(flagsOf);
  expect(Object.keys(settingFlags).sort()).toEqual([...ofVms].sort());
  expect(Object.keys(VmCreate.flags).filter((flag) => !ofVms.includes(flag))).toEqual(["os", "node", "start", "wait"]);
  expect(ofVms.filter((flag) => !(flag in VmSet.flags))).toEqual(["driver"]);
});

test("each plain setting belongs to the level that its row names", () => {
  const levelOf = (field: string): number =>
    Number(Object.entries(levels).find(([, { fields }]) => fields.includes(`vm-create.spec.${field}`))?.[0] ?? 1);
  expect(plainSettings.map(({ name, field }) => [name, levelOf(field)])).toEqual(
    plainSettings.map(({ name, level }) => [name, level]),
  );
});

test("the manual has the table", async () => {
  const when: Readonly<Record<Need, string>> = {
    nothing: "at once",
    "next-start": "at its next start",
    "first-boot": "never: cloud-init reads it at the first boot",
    "new-vm": "never: create a second VM",
  };
  const rows = settingNames
    .filter((setting) => vmSettings[setting].isOfServices !== true)
    .map((setting) => {
      const { needs, remark, isShownAtOnce } = vmSettings[setting];
      const flags = flagsOf(setting).map((flag) => `\`--${flag}\``);
      return `| ${setting} | ${flags.join(", ")} | ${when[isShownAtOnce ? "nothing" : needs]} |${remark === undefined ? "" : ` ${remark}`} |\n`;
    });
  const path = join(import.meta.dirname, "../../../../../docs/reference/vms.md");
  const head = "| setting | flags | a running VM has it | what to know |\n";
  const manual = readFileSync(path, "utf8");
  const start = manual.indexOf(head) + head.length;
  expect(manual).toContain(head);
  const rest = manual.slice(start).replace(/^(\|.*\n)*/, "");
  await expect([manual.slice(0, start), "|---|---|---|---|\n", ...rows, rest].join("")).toMatchFileSnapshot(path);
});

test("every setting that is a list says what an empty one means", () => {
  const isList = (flag: string): boolean =>
    (settingFlags as Record<string, { multiple?: boolean }>)[flag]!.multiple === true;
  const lists = settingNames.filter((setting) => flagsOf(setting).some((flag) => flag in settingFlags && isList(flag)));
  expect(lists.filter((setting) => vmSettings[setting].ifEmpty === undefined)).toEqual([]);
});
