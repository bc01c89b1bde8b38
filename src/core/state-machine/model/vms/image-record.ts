/**
 * Images, from which VMs boot. An image is identified by the hash of its content. The catalogue is replicated; the
 * content is stored on the nodes that are listed as holders.
 */

import {
  type Check,
  inField,
  isBoolean,
  isCount,
  isIdentifier,
  isMessage,
  isName,
  isOneOf,
  isSha256,
  isShape,
  isTrue,
  type Problem,
  shape,
  type Shape,
} from "../check-value.ts";
import { machineTypes } from "./pc-settings.ts";
import type { Name, NodeId } from "../names.ts";

/** The built-in image, which every worker creates itself. No imported image can have this name. */
export const builtInImage = "default";

/** One file of an image. */
export interface ImageBlob {
  readonly sha256: string;
  readonly bytes: number;
}

/**
 * Describes the content of an image. The digest of an image is the SHA-256 of this document in canonical form
 * (`image-manifest.ts` of the drivers).
 */
export interface ImageManifest {
  /** Kernel and initrd are absent if the disk has a boot loader. */
  readonly kernel?: ImageBlob;
  readonly initrd?: ImageBlob;
  /** A raw disk. Each VM gets its own copy. */
  readonly disk?: ImageBlob;
  /** A CD or DVD, such as that of an installer. VMs only read it, and boot from it while their own disk is empty. */
  readonly iso?: ImageBlob;
  /** How the disk or the ISO image boots by itself. Without it, QEMU starts the kernel. */
  readonly boot?: DiskBoot;
  /** Additional words for the kernel command line, separated by single spaces. */
  readonly cmdline?: string;
  /** Minimum memory to boot. */
  readonly memoryMib?: number;
  /** Text that the guest writes on the console when it is ready. Default: the text of the built-in guest. */
  readonly ready?: string;
}

export interface DiskBoot {
  readonly firmware: "bios" | "uefi";
  /**
   * Type of the virtual machine, with its version, such as `pc-q35-7.2`. The guest finds the same devices on every
   * worker.
   */
  readonly machine: string;
}

/** The files of an image, in the order in which they are listed for users. */
export const imageParts = ["kernel", "initrd", "disk", "iso"] as const;
export type ImagePart = (typeof imageParts)[number];

export function blobsOf({ manifest }: Pick<ImageRecord, "manifest">): readonly ImageBlob[] {
  return imageParts.flatMap((part) => manifest[part] ?? []);
}

/** The file from which an image was downloaded. */
export interface ImageOrigin {
  /** Absent if the URL had a query, which may be a secret. */
  readonly url?: string;
  /** Of the file as it was published, before it was unpacked and converted. */
  readonly sha256: string;
}

/** A row of the catalogue. */
export interface ImageRecord {
  readonly name: Name;
  /** 64 hexadecimal digits. */
  readonly digest: string;
  readonly manifest: ImageManifest;
  /** Nodes that have reported that they store all files. Sorted. */
  readonly holders: readonly NodeId[];
  readonly createdIndex: number;
  readonly origin?: ImageOrigin;
}

/** Returns the name that content keeps when its name gets a newer version, such as `debian-0123456789ab`. */
export function versionName(name: string, digest: string): Name {
  return `${name.slice(0, 50)}-${digest.slice(0, 12)}` as Name;
}

export type ImageCommand =
  /** Adds an image. `node` stores all files, verified. */
  | {
      readonly kind: "image-add";
      readonly name: Name;
      readonly digest: string;
      readonly manifest: ImageManifest;
      readonly node: NodeId;
      /** The name may have other content, which is then kept as `versionName`. */
      readonly isNewVersion?: true;
      readonly origin?: ImageOrigin;
    }
  /** `held` is true when the node has received all files, and false when it has lost some. */
  | {
      readonly kind: "image-hold";
      readonly name: Name;
      readonly digest: string;
      readonly node: NodeId;
      readonly held: boolean;
    }
  /** `force` removes the image even if VMs were made from it. */
  | { readonly kind: "image-remove"; readonly name: Name; readonly force: boolean };

/** `value` of an accepted command about an image. */
export interface ImageAnswered {
  readonly digest: string;
  readonly changed: boolean;
}

const originUrlLimit = 2_048;

/** Printable ASCII with single spaces between words, so that the words reach the kernel unchanged. */
const cmdlineLimit = 1_024;
const isCmdline: Check = (value) =>
  typeof value === "string" && value.length <= cmdlineLimit && /^[\x21-\x7e]+( [\x21-\x7e]+)*$/.test(value)
    ? null
    : `must be words of printable ASCII with one blank between two, of at most ${cmdlineLimit} characters`;

/** Text that must appear in one line of the console. */
const isReadyText: Check = (value) =>
  typeof value === "string" && /^[\x20-\x7e]{1,200}$/.test(value)
    ? null
    : "must be 1 to 200 characters of printable ASCII";

const blobShape = shape({ sha256: isSha256, bytes: isCount(1) });

const isMachine: Check = (value) =>
  typeof value === "string" && machineTypes.pattern.test(value) ? null : "must be a machine type, such as pc-q35-7.2";

export const isDiskBoot: Check = isShape(shape({ firmware: isOneOf("bios", "uefi"), machine: isMachine }));

const manifestShape = shape(
  {},
  {
    kernel: isShape(blobShape),
    initrd: isShape(blobShape),
    disk: isShape(blobShape),
    iso: isShape(blobShape),
    cmdline: isCmdline,
    memoryMib: isCount(1, 2 ** 40),
    ready: isReadyText,
    boot: isDiskBoot,
  },
);

/** Checks the fields of a manifest. `manifestProblem` checks whether they fit together. */
export const isManifest = isShape(manifestShape);

/** Returns which file of a valid manifest is missing or superfluous, or null. */
export function manifestProblem({ kernel, initrd, disk, iso, cmdline, boot }: ImageManifest): Problem | null {
  if (boot === undefined) {
    if (iso !== undefined) return inField("boot", "is missing");
    if (kernel === undefined) return inField("kernel", "is missing");
    return initrd === undefined ? inField("initrd", "is missing") : null;
  }
  if (disk === undefined && iso === undefined) return inField("disk", "is missing");
  if (disk !== undefined && iso !== undefined) return inField("iso", "cannot be there beside field disk");
  const isKernel = kernel !== undefined || initrd !== undefined || cmdline !== undefined;
  return isKernel ? "a disk that boots by itself takes no kernel, initrd or cmdline" : null;
}

/** Viewers can read the URL, so it must contain neither credentials nor a query. */
const isPublicUrl: Check = (value) =>
  typeof value === "string" &&
  value.length <= originUrlLimit &&
  /^https?:\/\/[^/?#@]+\/[^?#]*$/.test(value) &&
  /^[!-~]+$/.test(value)
    ? null
    : `must be an http:// or https:// URL without user and query, of at most ${originUrlLimit} characters`;

export const imageShapes: readonly (readonly [string, Shape])[] = [
  [
    "image-add",
    shape(
      { kind: isMessage, name: isName, digest: isSha256, manifest: isManifest, node: isIdentifier },
      { isNewVersion: isTrue, origin: isShape(shape({ sha256: isSha256 }, { url: isPublicUrl })) },
    ),
  ],
  ["image-hold", shape({ kind: isMessage, name: isName, digest: isSha256, node: isIdentifier, held: isBoolean })],
  ["image-remove", shape({ kind: isMessage, name: isName, force: isBoolean })],
];

/**
 * Copies the manifest with its fields in a fixed order: rows are compared byte by byte, and the digest is calculated
 * from this form.
 */
export function copyOfManifest(manifest: ImageManifest): ImageManifest {
  const { kernel, initrd, disk, iso, cmdline, memoryMib, ready, boot } = manifest;
  const blob = ({ sha256, bytes }: ImageBlob): ImageBlob => ({ sha256, bytes });
  return {
    ...(kernel === undefined ? {} : { kernel: blob(kernel) }),
    ...(initrd === undefined ? {} : { initrd: blob(initrd) }),
    ...(disk === undefined ? {} : { disk: blob(disk) }),
    ...(iso === undefined ? {} : { iso: blob(iso) }),
    ...(cmdline === undefined ? {} : { cmdline }),
    ...(memoryMib === undefined ? {} : { memoryMib }),
    ...(ready === undefined ? {} : { ready }),
    ...(boot === undefined ? {} : { boot: copyOfBoot(boot) }),
  };
}

export function copyOfBoot({ firmware, machine }: DiskBoot): DiskBoot {
  return { firmware, machine };
}
