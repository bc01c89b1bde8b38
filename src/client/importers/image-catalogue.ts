/** The catalogue: cloud images that can be downloaded by a name such as `debian:13`. */

import { existsSync } from "node:fs";
import type { Node } from "yaml";

import { UserError } from "../../base/errors.ts";
import { parseDigest } from "../settings/digest.ts";
import { importedName, isCatalogueName } from "../values/image-reference.ts";
import { diskBounds, memoryBounds, parseMebibytes } from "../values/size.ts";
import { parseUrl } from "../values/url.ts";
import { SettingsFile } from "../settings/settings-file.ts";

export interface CatalogueRow {
  /** SYSTEM:VERSION. */
  readonly name: string;
  /** The name of the image in the cluster. */
  readonly image: string;
  readonly url: string;
  /** URL of the published list of checksums. Without it and `sha256`, the list is searched beside the image. */
  readonly checksums?: string | undefined;
  readonly sha256?: string | undefined;
  /** The minimum and default memory of a VM. */
  readonly memoryMib: number;
  /** The default size of the disk of a VM. */
  readonly diskMib: number;
  /** The account to which cloud-init gives the SSH keys. */
  readonly user: string;
}

const debian = "https://cloud.debian.org/images/cloud";
const ubuntu = "https://cloud-images.ubuntu.com/releases/noble/release";
const alma = "https://repo.almalinux.org/almalinux/9/cloud/x86_64/images";
const alpine =
  "https://dl-cdn.alpinelinux.org/alpine/v3.24/releases/cloud/generic_alpine-3.24.1-x86_64-bios-cloudinit-r0.qcow2";

const builtInRows: readonly CatalogueRow[] = [
  {
    name: "debian:13",
    url: `${debian}/trixie/latest/debian-13-genericcloud-amd64.qcow2`,
    checksums: `${debian}/trixie/latest/SHA512SUMS`,
    memoryMib: 512,
    diskMib: 10_240,
    user: "debian",
  },
  {
    name: "debian:12",
    url: `${debian}/bookworm/latest/debian-12-genericcloud-amd64.qcow2`,
    checksums: `${debian}/bookworm/latest/SHA512SUMS`,
    memoryMib: 512,
    diskMib: 10_240,
    user: "debian",
  },
  {
    name: "ubuntu:24.04",
    url: `${ubuntu}/ubuntu-24.04-server-cloudimg-amd64.img`,
    checksums: `${ubuntu}/SHA256SUMS`,
    memoryMib: 1_024,
    diskMib: 10_240,
    user: "ubuntu",
  },
  {
    name: "alma:9",
    url: `${alma}/AlmaLinux-9-GenericCloud-latest.x86_64.qcow2`,
    checksums: `${alma}/CHECKSUM`,
    memoryMib: 1_536,
    diskMib: 10_240,
    user: "almalinux",
  },
  // Alpine has no URL for its latest image, so this row names a release.
  { name: "alpine:3", url: alpine, checksums: `${alpine}.sha512`, memoryMib: 256, diskMib: 2_048, user: "alpine" },
].map((row) => ({ ...row, image: importedName(row.name) }));

/** Returns the rows of the file in BLIXARD_IMAGE_CATALOGUE, or the built-in ones. Throws `INVALID_CONFIG`. */
export function readCatalogue(path = process.env["BLIXARD_IMAGE_CATALOGUE"]): readonly CatalogueRow[] {
  if (!path) return builtInRows;
  const next = "Correct this file, or unset BLIXARD_IMAGE_CATALOGUE to use the built-in catalogue.";
  if (!existsSync(path))
    throw new UserError("INVALID_CONFIG", `BLIXARD_IMAGE_CATALOGUE names ${path}, which does not exist`, {
      next: "Name a catalogue file, or unset the variable to use the built-in catalogue.",
    });
  const file = new SettingsFile(path, { code: "INVALID_CONFIG", next, fileFlags: new Set() });
  const rows: CatalogueRow[] = [];
  for (const [name, settings, node] of file.entries(file.read(), "the catalogue")) {
    const row = rowOf(file, name, settings, node);
    const other = rows.find(({ image }) => image === row.image);
    if (other !== undefined)
      throw file.wrong(file.lineOf(node), `${name} and ${other.name} would both be imported as ${row.image}`);
    rows.push(row);
  }
  return rows;
}

const parsers = {
  url: (text: string) => parseUrl(text).href,
  checksums: (text: string) => parseUrl(text).href,
  sha256: parseDigest,
  memory: (text: string) => parseMebibytes(text, memoryBounds),
  disk: (text: string) => parseMebibytes(text, diskBounds),
  user: parseUser,
};

type RowSettings = { -readonly [Name in keyof typeof parsers]?: ReturnType<(typeof parsers)[Name]> };

function rowOf(file: SettingsFile, name: string, settings: unknown, node: Node): CatalogueRow {
  if (!isCatalogueName(name))
    throw file.wrong(file.lineOf(node), `${name} is not a name of the form SYSTEM:VERSION, such as debian:13`);
  const values: RowSettings = {};
  for (const [setting, value, at] of file.entries(settings, name, "settings, such as url")) {
    if (!Object.hasOwn(parsers, setting)) throw file.unknown(at, `setting of ${name}`, setting, Object.keys(parsers));
    const text = file.text(value);
    try {
      Object.assign(values, { [setting]: parsers[setting as keyof RowSettings](text) });
    } catch (error) {
      throw error instanceof UserError ? file.wrong(file.lineOf(at), error.message) : error;
    }
  }
  const { url, checksums, sha256, memory: memoryMib, disk: diskMib, user } = values;
  if (url === undefined || memoryMib === undefined || diskMib === undefined || user === undefined)
    throw file.wrong(file.lineOf(node), `${name} needs the settings url, memory, disk and user`);
  return { name, image: importedName(name), url, checksums, sha256, memoryMib, diskMib, user };
}

function parseUser(text: string): string {
  if (/^[a-z_][a-z0-9_-]{0,31}$/.test(text)) return text;
  throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 40))} is not a valid user name`);
}

/** Throws `NOT_FOUND` if the catalogue has no such row. */
export function catalogueRow(name: string): CatalogueRow {
  const rows = readCatalogue();
  const row = rows.find((one) => one.name === name);
  if (row !== undefined) return row;
  const names = rows.map((one) => one.name).join(", ") || "no images";
  throw new UserError("NOT_FOUND", `the catalogue has no image ${name}`, {
    next: `It has ${names}. Import others with \`blixard image import URL\`.`,
  });
}

/** Returns the account for SSH in a VM with this image of the cluster; undefined if it is not from the catalogue. */
export function loginUserOf(image: string): string | undefined {
  return [...readCatalogue(), ...builtInRows].find((row) => row.image === image)?.user;
}
