/** The specification of a VM: its checks, and the form in which rows store it. */

import { copyOfAllow, firewallProblem, isAllow } from "../../model/networks/firewall.ts";
import { type PlainType, plainSettings } from "../../model/vms/vm-settings.ts";
import { isHealthCheck, unreachedPort } from "../../model/vms/check-health.ts";
import {
  type Check,
  fitsBytes,
  inField,
  isBoolean,
  isCount,
  isIdentifier,
  isIpv4,
  isListOf,
  isName,
  isOneOf,
  isSha256,
  isShape,
  isTrue,
  isWorkloadName,
  orNull,
  type Problem,
  shape,
  type Shape,
} from "../../model/check-value.ts";
import { copyOfCloudInit, isCloudInit } from "../../model/vms/cloud-init.ts";
import { checkCopy } from "../../model/vms/health.ts";
import { builtInImage, copyOfBoot, isDiskBoot } from "../../model/vms/image-record.ts";
import { isLabels } from "../../model/placement/labels.ts";
import {
  copyOfPlacement,
  isPlacementPolicy,
  listed,
  placementProblem,
} from "../../model/placement/placement-policy.ts";
import { isProgram, kindProblem, programCopy } from "../../model/vms/program.ts";
import type { VmSpec } from "../../model/records.ts";
import { copyOfDisk, disksProblem, isNvram, isVmDisks } from "../../model/disks/vm-disks.ts";
import {
  areNics,
  arePlainNics,
  isNetwork,
  networkCopy,
  networkProblem,
  nicCopy,
  nicLimit,
} from "../../model/networks/vm-network.ts";
import { areDevices, areFolders, resourcesProblem } from "../../model/vms/worker-resources.ts";
import { collidesWithin } from "../../state/ports.ts";
import { isTestGuestMarker } from "../../model/cluster/validation-record.ts";

export const cpuLimit = 4_096;
export const mibLimit = 2 ** 40;
/** Upper limit of times such as grace periods and deadlines. */
export const dayMs = 86_400_000;
/** Keeps `restoredFrom` short. */
export const mostAncestors = 32;
export const isDriver = isOneOf("qemu", "process", "runner");

const portShape = shape({
  protocol: isOneOf("tcp", "udp"),
  address: isIpv4,
  port: isCount(1, 65_535),
  guestPort: isCount(1, 65_535),
});

export const restartShape = shape({
  when: isOneOf("never", "on-failure", "always"),
  limit: isCount(0, 1_000_000),
  backoffMs: isCount(1, dayMs),
});

function checkOf(type: PlainType): Check {
  switch (type.kind) {
    case "count":
      return isCount(0, type.most);
    case "duration":
      return isCount(1, type.mostMs);
    case "switch":
      return isBoolean;
    case "name":
      return isName;
    case "word":
      return (value) =>
        typeof value === "string" && type.pattern.test(value) ? null : `must be ${type.what}, such as ${type.example}`;
    case "choice":
      return isOneOf(...type.options);
    case "text":
      return (value) =>
        typeof value === "string" && value !== "" && fitsBytes(value, type.mostBytes)
          ? null
          : `must be a text of 1 to ${type.mostBytes} bytes`;
    case "rules":
      return isAllow;
  }
}

/** Returns the items with the released fields first, in their order, and then the others by name. */
function inOrder<Item>(released: readonly string[], items: Readonly<Record<string, Item>>): Record<string, Item> {
  const names = new Set([...released, ...Object.keys(items).sort()]);
  return Object.fromEntries([...names].flatMap((name) => (items[name] === undefined ? [] : [[name, items[name]]])));
}

const requiredChecks = {
  name: isWorkloadName,
  driver: isDriver,
  cpus: isCount(0, cpuLimit),
  memoryMib: isCount(1, mibLimit),
  diskMib: isCount(0, mibLimit),
  image: isName,
};

/** A refusal names the first wrong field, and all versions must name the same one. */
const checkOrder = [
  "imageDigest",
  "publish",
  "restart",
  "run",
  "timeoutMs",
  "bootDeadlineMs",
  "health",
  "labels",
  "place",
  "network",
  "nics",
  "priority",
  "preempt",
  "startWithinMs",
  "cloudInit",
  "disks",
  "boot",
  "description",
  "folders",
  "devices",
];

const optionalChecks = inOrder(checkOrder, {
  ...Object.fromEntries(plainSettings.map(({ field, type }) => [field, checkOf(type)])),
  imageDigest: isSha256,
  publish: isListOf(isShape(portShape), 32),
  restart: isShape(restartShape),
  run: isProgram,
  timeoutMs: isCount(1),
  health: isHealthCheck,
  labels: isLabels("key"),
  place: isPlacementPolicy,
  network: isNetwork,
  nics: areNics,
  cloudInit: isCloudInit,
  disks: isVmDisks,
  nvram: isNvram,
  boot: isDiskBoot,
  folders: areFolders,
  devices: areDevices,
  validation: isTestGuestMarker,
  isPinChosen: isTrue,
  nicSlots: isListOf(isCount(0, nicLimit - 1), nicLimit),
  restoredFrom: isListOf(isIdentifier, mostAncestors),
});

export const specShape: Shape = shape(requiredChecks, optionalChecks);

/** For the levels at which no interface can name a network. */
export const plainSpecShape: Shape = shape(requiredChecks, { ...optionalChecks, nics: arePlainNics });

/** Fields that a patch cannot set: they are immutable, or other decisions set them. */
const unpatched = new Set([
  "name",
  "driver",
  "diskMib",
  "disks",
  "nvram",
  "boot",
  "timeoutMs",
  "validation",
  "restoredFrom",
  "nicSlots",
]);

/** The shape of a `SpecPatch` in a command. */
export const patchShape: Shape = specShape
  .filter(({ name }) => !unpatched.has(name))
  .map(({ name, check, optional }) => ({ name, check: optional ? orNull(check) : check, optional: true }));

/** Checks that a start has time for the boot of its guest. */
export function deadlineProblem({ startWithinMs, bootDeadlineMs = 0 }: VmSpec): string | null {
  return startWithinMs !== undefined && startWithinMs < bootDeadlineMs
    ? "would take back a start before its boot deadline"
    : null;
}

/** Checks the other rules that concern several fields. */
export function specProblem(spec: VmSpec): Problem | null {
  const { publish = [], driver, image, diskMib, boot } = spec;
  if (boot !== undefined && (driver !== "qemu" || image !== builtInImage || diskMib === 0))
    return inField("boot", "is for a VM of the driver qemu with a disk and without an image");
  const misfit = disksProblem(spec) ?? resourcesProblem(spec) ?? kindProblem(spec) ?? unreachedPort(spec);
  if (misfit !== null) return misfit;
  if (spec.validation !== undefined && (spec.preempt === true || spec.protect === true || spec.failover === "never"))
    return inField("validation", "is for a VM that does not preempt, and is neither protected nor pinned");
  if (spec.isPinChosen === true && spec.failover !== "never")
    return inField("failover", "must stay never, because a user has chosen the pin");
  if (spec.storage !== undefined && (driver === "runner" || spec.run !== undefined))
    return inField("storage", "is for a VM whose disks blixard manages");
  if (publish.length > 0 && driver !== "qemu") return `cannot publish ports of a VM of the driver ${driver}`;
  return (
    networkProblem(spec) ??
    firewallProblem(spec) ??
    (collidesWithin(publish) ? "publishes a port twice" : placementProblem(spec.place))
  );
}

const rowOrder = [
  "name",
  "driver",
  "cpus",
  "memoryMib",
  "diskMib",
  "image",
  "imageDigest",
  "run",
  "timeoutMs",
  "publish",
  "restart",
  "bootDeadlineMs",
  "health",
  "labels",
  "place",
  "network",
  "nics",
  "priority",
  "preempt",
  "startWithinMs",
  "cloudInit",
  "disks",
  "boot",
  "description",
  "folders",
  "devices",
];

/** Copy functions for the fields with nested values. */
const copies: { readonly [Field in keyof VmSpec]?: (value: NonNullable<VmSpec[Field]>) => VmSpec[Field] } = {
  run: programCopy,
  publish: (ports) => ports.map(({ protocol, address, port, guestPort }) => ({ protocol, address, port, guestPort })),
  restart: ({ when, limit, backoffMs }) => ({ when, limit, backoffMs }),
  health: checkCopy,
  labels: (labels) => listed("labels", labels).labels,
  place: copyOfPlacement,
  network: networkCopy,
  nics: (nics) => nics.map(nicCopy),
  nicSlots: (slots) => [...slots],
  allow: copyOfAllow,
  cloudInit: copyOfCloudInit,
  disks: (disks) => disks.map(copyOfDisk),
  nvram: ({ offsetMib }) => ({ offsetMib }),
  boot: copyOfBoot,
  validation: ({ run, replica }) => ({ run, ...(replica !== undefined && { replica }) }),
  folders: (folders) => folders.map(({ name, path }) => ({ name, path })),
  devices: (devices) => [...devices],
  restoredFrom: (uuids) => [...uuids],
};

/**
 * Copies the specification with its fields in a fixed order instead of that of the request, because rows are compared
 * byte by byte.
 */
export function copyOfSpec(spec: VmSpec): VmSpec {
  const copy: Record<string, unknown> = {};
  for (const [field, value] of Object.entries(inOrder<unknown>(rowOrder, { ...spec }))) {
    const copyOf = copies[field as keyof VmSpec] as ((value: unknown) => unknown) | undefined;
    const copied = copyOf === undefined ? value : copyOf(value);
    if (copied !== undefined) copy[field] = copied;
  }
  return copy as unknown as VmSpec;
}
