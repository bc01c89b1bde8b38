/** Decides the settings of a VM that is cloned or restored: what it shares with its original, and what it lacks. */

import { flag, withFlags, withHints } from "../../base/flagged-text.ts";
import type { UserError } from "../../base/errors.ts";
import { formatPublishedPort } from "../values/published-port.ts";
import { withoutAddresses } from "../disks/volume-sending.ts";
import { settingsIn } from "../vms/viewed-settings.ts";
import type { VmResponse } from "../../transport/messages.generated.ts";
import type { Phrase, Text } from "../../core/state-machine/texts/phrase.ts";
import { textOf } from "../../core/state-machine/texts/wording.ts";
import type { CloudInit } from "../../core/state-machine/model/vms/cloud-init.ts";
import {
  metaDataOf,
  originFor,
  withOrigin,
  withoutIdentity,
} from "../../core/state-machine/model/vms/guest-identity.ts";
import { isOnUserNetwork, nicsOf } from "../../core/state-machine/model/networks/nic.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import { patched, type SameInCopies, type SettingName } from "../../core/state-machine/model/vms/vm-settings.ts";

/** What the user asks for. True: keep it, or fail. False: leave it out. Undefined: keep it if that is possible. */
export interface Wishes {
  readonly publish?: boolean | undefined;
  /** Fixed addresses and MAC addresses. */
  readonly address?: boolean | undefined;
  /** Shared folders. Undefined: keep them only if the original is gone. */
  readonly shares?: boolean | undefined;
}

export interface Copying extends Wishes {
  /** The copy is a clone, and so another machine. */
  readonly isClone: boolean;
  /** The user data has run on the disk, and must not run again. */
  readonly skipsUserData?: boolean;
  /** No worker of the cluster has the pool of the original. */
  readonly lacksPool?: boolean;
  /** All workers reach the pool of the copy, and its storage keeps the replicas. */
  readonly isCephPool?: boolean;
  /** The original is in the cluster. */
  readonly isBeside: boolean;
  /** Returns why the cluster would not create this VM now, or null. */
  readonly refusalOf: (spec: VmSpec) => Promise<UserError | null>;
}

/** A setting that the copy lacks, completely or in part. */
export interface LeftOut {
  readonly setting: SettingName;
  readonly text: string;
  /** Only if the text names a flag. */
  readonly phrase?: Phrase;
}

export interface Copy {
  readonly spec: VmSpec;
  readonly leftOut: readonly LeftOut[];
}

/** If the original exists, `if-beside` drops the setting, and `if-taken` drops it if the cluster would refuse it. */
type Verdict = "keep" | "drop" | "if-taken" | "if-beside";

interface Rule {
  /** Returns the part of the setting that a copy may lack, for people; "" if the VM has none. */
  readonly part: (spec: VmSpec) => string;
  readonly without: (spec: VmSpec) => VmSpec;
  /** `copy` is the specification after the rules above this one. */
  readonly verdict: (copying: Copying, copy: VmSpec) => Verdict;
  readonly reason: Text;
}

const byWish = (wish: boolean | undefined, otherwise: Verdict): Verdict =>
  wish === undefined ? otherwise : wish ? "keep" : "drop";

const listed = (what: string, items: readonly string[] = []): string =>
  items.length === 0 ? "" : `${what} ${items.join(", ")}`;

const withoutPart =
  (part: keyof CloudInit) =>
  (spec: VmSpec): VmSpec => {
    const { [part]: _, ...cloudInit } = spec.cloudInit ?? {};
    return { ...spec, cloudInit };
  };

const addressesOf = (spec: VmSpec): readonly string[] =>
  nicsOf(spec).flatMap(({ addresses = [], mac }) => [...addresses, ...(mac === undefined ? [] : [mac])]);

const shared = null;

/**
 * Every setting has a row, unless `inCopies` decides it, so the compiler asks for a decision about a new one. If not
 * all settings can be kept, those above have precedence.
 */
const rules: Readonly<Record<Exclude<SettingName, SameInCopies>, Rule | typeof shared>> = {
  driver: shared,
  image: shared,
  program: shared,
  cpus: shared,
  memory: shared,
  disk: shared,
  volume: shared,
  restart: shared,
  "ssh-key": shared,
  "password-file": shared,
  protect: {
    part: ({ protect }) => (protect === true ? "the protection from deletion" : ""),
    without: (spec) => patched(spec, { protect: null }),
    verdict: ({ isClone }) => (isClone ? "drop" : "keep"),
    reason: "a clone is another machine; `vm set --protect` protects it",
  },
  storage: {
    part: ({ storage }) => (storage === undefined ? "" : `the pool ${storage}`),
    without: (spec) => patched(spec, { storage: null }),
    verdict: ({ lacksPool }) => (lacksPool === true ? "drop" : "keep"),
    reason: "no worker has it, so the disks are in the data directory; `vm migrate --storage` moves them",
  },
  replicas: {
    part: ({ replicas = 1 }) => (replicas > 1 ? "the replica" : ""),
    without: (spec) => patched(spec, { replicas: null }),
    verdict: ({ isCephPool }) => (isCephPool === true ? "drop" : "keep"),
    reason: "all workers reach its pool, whose storage keeps the replicas",
  },
  cdrom: {
    part: ({ cdrom }) => (cdrom === undefined ? "" : `the CD ${cdrom}`),
    without: (spec) => patched(spec, { cdrom: null }),
    verdict: () => "drop",
    reason: "CDs are not copied; `vm set --cdrom` inserts one",
  },
  network: {
    part: (spec) => listed("the addresses", addressesOf(spec)),
    without: withoutAddresses,
    verdict: ({ address }) => byWish(address, "if-taken"),
    reason: "only one VM can have them",
  },
  label: {
    part: ({ labels }) => listed("the labels", labels),
    without: (spec) => patched(spec, { labels: null }),
    verdict: () => "if-taken",
    reason: "with them, placement rules exclude every worker",
  },
  placement: {
    part: ({ place: { near = [], apart = [] } = {} }) =>
      listed("the rules", [...near.map((label) => `--near ${label}`), ...apart.map((label) => `--apart ${label}`)]),
    without: (spec) => {
      const { near: _, apart: __, strategy = "most-available", ...others } = spec.place ?? {};
      return { ...spec, place: { strategy, ...others } };
    },
    verdict: () => "if-taken",
    reason: "they exclude every worker",
  },
  publish: {
    part: ({ publish }) => listed("the published ports", publish?.map(formatPublishedPort)),
    without: (spec) => patched(spec, { publish: null }),
    // A replica needs the ports on one more worker, which a plan does not check.
    verdict: ({ publish }, { replicas = 1 }) => byWish(publish, replicas > 1 ? "if-beside" : "if-taken"),
    reason: "only one VM can have them",
  },
  health: {
    part: ({ health, driver }) =>
      health !== undefined && "port" in health.probe && driver === "qemu"
        ? `the health check of port ${health.probe.port}`
        : "",
    without: (spec) => patched(spec, { health: null }),
    verdict: (_, { publish }) => (publish === undefined ? "drop" : "keep"),
    reason: "it needs a published port",
  },
  share: {
    part: ({ folders }) =>
      listed(
        "the shared folders",
        folders?.map(({ name, path }) => `${name}=${path}`),
      ),
    without: (spec) => patched(spec, { folders: null }),
    verdict: ({ shares }) => byWish(shares, "if-beside"),
    reason: withHints("the copy could change the files of the original", withFlags`${flag("keep-shares")} keeps them`),
  },
  device: {
    part: ({ devices }) => listed("the devices", devices),
    without: (spec) => patched(spec, { devices: null }),
    verdict: () => "if-beside",
    reason: "only one VM can use them",
  },
  "network-config": {
    part: (spec) =>
      spec.cloudInit?.networkConfig === undefined || nicsOf(spec).every(isOnUserNetwork)
        ? ""
        : "the network configuration for cloud-init",
    without: withoutPart("networkConfig"),
    verdict: ({ address }) => byWish(address, "if-beside"),
    reason: "it may name addresses of the original",
  },
  hostname: {
    part: ({ cloudInit }) => (cloudInit?.hostname === undefined ? "" : `the host name ${cloudInit.hostname}`),
    without: withoutPart("hostname"),
    verdict: ({ isClone }) => (isClone ? "drop" : "keep"),
    reason: "a clone is a new machine",
  },
  "meta-data": {
    part: ({ cloudInit = {} }) =>
      listed(
        "the metadata",
        Object.keys(metaDataOf(cloudInit)).filter((key) => !(key in metaDataOf(withoutIdentity(cloudInit)))),
      ),
    without: (spec) => ({ ...spec, cloudInit: withoutIdentity(spec.cloudInit ?? {}) }),
    verdict: ({ isClone }) => (isClone ? "drop" : "keep"),
    reason: "a clone is a new machine",
  },
  "user-data": {
    part: ({ cloudInit }) => (cloudInit?.userData === undefined ? "" : "the user data"),
    without: withoutPart("userData"),
    verdict: ({ skipsUserData }) => (skipsUserData === true ? "drop" : "keep"),
    reason: withHints("it would run again over the copied disks", withFlags`${flag("run-user-data")} keeps it`),
  },
};

/** Returns the settings of a copy of `original`. The caller has already set `original.name` to the copy's name. */
export async function copyOf(original: VmSpec, copying: Copying): Promise<Copy> {
  const applying = Object.entries(rules).flatMap(([setting, rule]) =>
    rule === shared || rule.part(original) === "" ? [] : [{ ...rule, setting: setting as SettingName }],
  );
  const having = (wanted: Verdict): readonly SettingName[] =>
    applying.filter(({ verdict }) => verdict(copying, original) === wanted).map(({ setting }) => setting);
  const without = (dropped: readonly SettingName[]): Copy => {
    let spec = original;
    const leftOut: LeftOut[] = [];
    for (const { setting, part, verdict, reason, without: drop } of applying) {
      if (!dropped.includes(setting) && verdict(copying, spec) !== "drop") continue;
      const said = withFlags`${part(original)}: ${reason}`;
      leftOut.push({ setting, text: textOf(said), ...(typeof reason !== "string" && { phrase: said }) });
      spec = drop(spec);
    }
    return { spec, leftOut };
  };
  const exclusive = having("if-beside");
  const contested = having("if-taken");
  if (exclusive.length + contested.length === 0 || !copying.isBeside) return without([]);
  const refusalWithout = (dropped: readonly SettingName[]): Promise<UserError | null> =>
    copying.refusalOf(without([...exclusive, ...dropped]).spec);
  if (contested.length === 0 || (await refusalWithout([])) === null) return without(exclusive);
  const obstacle = await refusalWithout(contested);
  if (obstacle !== null) throw obstacle;
  let taken = contested;
  for (const setting of contested) {
    const others = taken.filter((other) => other !== setting);
    if ((await refusalWithout(others)) === null) taken = others;
  }
  return without([...exclusive, ...taken]);
}

/** Returns the pin if the cluster has lifted it, which it does for a copy with a replica or in Ceph. */
export function liftedPin(sent: VmSpec, { vm }: VmResponse): readonly LeftOut[] {
  if (sent.failover !== "never" || vm === null || settingsIn(vm).wanted.failover === "never") return [];
  const text = "the pin to its worker: the VM can fail over; `vm set --failover never` pins it";
  return [{ setting: "failover", text }];
}

/** Returns settings with which cloud-init treats a restored VM as the backed-up VM `uuid`. */
export function withIdentity(spec: VmSpec, uuid: string): VmSpec {
  return { ...spec, cloudInit: withOrigin({ hostname: spec.name, ...spec.cloudInit }, originFor(spec, uuid)) };
}
