/**
 * What a VM uses of its worker directly: shared folders and PCI devices. Each worker has its own, so the VM cannot
 * migrate live. On another worker, it gets whatever that worker has at the same path or address.
 */

import { isListOf, isShape, shape, type Check } from "../check-value.ts";
import type { VmSpec } from "../records.ts";

const limit = 8;

const isFolderName: Check = (value) =>
  typeof value === "string" && /^[a-z0-9]([a-z0-9-]{0,34}[a-z0-9])?$/.test(value)
    ? null
    : "must be a name of 1 to 36 characters a-z, 0-9 and '-'";

/** A comma would begin another option of the program that shares the folder. */
const isFolderPath: Check = (value) =>
  typeof value === "string" && /^\/[^,\p{Cc}]{0,1023}$/u.test(value) && !value.split("/").includes("..")
    ? null
    : "must be an absolute path without commas and '..'";

const isPciAddress: Check = (value) =>
  typeof value === "string" && /^[0-9a-f]{4}:[0-9a-f]{2}:[01][0-9a-f]\.[0-7]$/.test(value)
    ? null
    : "must be the address of a PCI device, such as 0000:01:00.0";

export const areFolders: Check = isListOf(isShape(shape({ name: isFolderName, path: isFolderPath })), limit);
export const areDevices: Check = isListOf(isPciAddress, limit);

type Resources = Pick<VmSpec, "driver" | "folders" | "devices" | "cpu">;

export function usesWorker({ folders, devices }: Pick<VmSpec, "folders" | "devices">): boolean {
  return folders !== undefined || devices !== undefined;
}

export function resourcesProblem({ driver, folders = [], devices = [], cpu }: Resources): string | null {
  if (cpu !== undefined && driver !== "qemu") return `cannot choose the processor of a VM of the driver ${driver}`;
  if (folders.length + devices.length === 0) return null;
  if (driver !== "qemu") return `cannot share folders or devices with a VM of the driver ${driver}`;
  if (new Set(folders.map(({ name }) => name)).size < folders.length) return "has two folders with one name";
  return new Set(devices).size < devices.length ? "has a device twice" : null;
}
