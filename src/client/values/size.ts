/** Sizes in MiB as users write them: `128`, `128MiB`, `1.5GiB`, `10 GB`, `1T`. All units are powers of 1024. */

import { UserError } from "../../base/errors.ts";

/** At most two decimals are allowed, because the point in `1.000` could be a thousands separator. */
const form = /^(\d{1,9}(?:\.\d{1,2})?)\s?(?:([mgt])i?b?)?$/i;
/** libvirt and `qemu-img` print sizes in these units. */
const smallForm = /^(\d{1,15})\s?(?:(k)i?b?|b)$/i;
const mebibytes: Readonly<Record<string, number>> = { m: 1, g: 1024, t: 1024 * 1024 };

/** Bounds of a size, inclusive. */
export interface SizeBounds {
  readonly least: number;
  readonly most: number;
}

export const memoryBounds: SizeBounds = { least: 1, most: 16 * 1024 * 1024 };
export const diskBounds: SizeBounds = { least: 0, most: 64 * 1024 * 1024 };

/** Returns the MiB of `text`. Throws `UserError INVALID_ARGUMENT`. */
export function parseMebibytes(text: string, { least, most }: SizeBounds): number {
  const value = mebibytesIn(text);
  if (value < least || value > most)
    throw refuse(text, `it must be from ${formatMebibytes(least)} to ${formatMebibytes(most)}`);
  return value;
}

function mebibytesIn(text: string): number {
  const [, count, kibi] = smallForm.exec(text) ?? [];
  if (count !== undefined) {
    const value = Number(count) / (kibi === undefined ? 2 ** 20 : 1024);
    if (Number.isInteger(value)) return value;
    throw refuse(text, "it is not a whole number of MiB");
  }
  if (/^[+-]\d/.test(text)) throw refuse(text, "it has a sign, but must be the whole size, not a difference");
  const match = form.exec(text);
  if (match === null) throw refuse(text, "it is not a number of MiB, GiB or TiB with at most two decimal places");
  const [, number = "", unit = "m"] = match;
  if (unit.toLowerCase() === "m" && number.includes(".")) throw refuse(text, "it is not a whole number of MiB");
  return Math.ceil(Number(number) * (mebibytes[unit.toLowerCase()] ?? 1));
}

/** Says how the value of a flag is read, if it is a size with a decimal unit or a fraction. */
export function sizeNote(flag: string, value: string): string | null {
  const size = value.slice(value.indexOf("=") + 1);
  const isSize = /(?:memory|disk|volume|size)$/.test(flag) && form.test(size);
  if (!isSize || !/\.\d+ ?[gt]|[mgt]b$/i.test(size)) return null;
  return `${size} is read as ${parseMebibytes(size, { least: 0, most: Infinity })} MiB`;
}

/** `512 MiB`, `2 GiB`, `1.5 GiB`. */
export function formatMebibytes(value: number): string {
  if (value >= 1024 * 1024) return `${Number((value / (1024 * 1024)).toFixed(1))} TiB`;
  return value >= 1024 ? `${Number((value / 1024).toFixed(1))} GiB` : `${value} MiB`;
}

/** Formats bytes for people: `3.4 MiB`. */
export function formatBytes(bytes: number): string {
  if (bytes < 1024) return `${bytes} B`;
  if (bytes < 1024 * 1024) return `${Number((bytes / 1024).toFixed(1))} KiB`;
  return bytes < 1024 ** 3
    ? `${Number((bytes / 1024 ** 2).toFixed(1))} MiB`
    : `${Number((bytes / 1024 ** 3).toFixed(1))} GiB`;
}

function refuse(text: string, why: string): UserError {
  return new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 40))} is not a size: ${why}`, {
    next: "Give a whole number of MiB, or one with a unit, for example 128, 512MiB, 1.5GiB.",
  });
}
