/** The values of attributes. They travel in MessagePack, where an extension stands for a value not yet known. */

import { decode, encode, ExtData } from "@msgpack/msgpack";

export type Value = null | string | number | boolean | ExtData | readonly Value[] | { readonly [name: string]: Value };

/** The values of one object by the names of its attributes. A missing value is null. */
export type Values = Readonly<Record<string, Value>>;

export interface Packed {
  readonly msgpack: Uint8Array;
}

/** A plan shows it as "known after apply". */
export const unknownValue = new ExtData(0, new Uint8Array(1));

export function isKnown(value: Value | undefined): boolean {
  if (value instanceof ExtData) return false;
  return typeof value !== "object" || value === null || Object.values(value).every(isKnown);
}

/** Returns null for an object that does not exist. */
export function unpack(packed: Packed | null): Values | null {
  return packed === null || packed.msgpack.length === 0 ? null : (decode(packed.msgpack) as Values | null);
}

/** Clients refuse an object that lacks an attribute of its schema, or has another one. */
export function pack(attributes: readonly { readonly name: string }[], values: Values | null): Packed {
  return { msgpack: encode(values && Object.fromEntries(attributes.map(({ name }) => [name, values[name] ?? null]))) };
}

/** Returns the text of an attribute; empty for null. */
export function textIn(values: Values, name: string): string {
  const value = values[name];
  return typeof value === "string" ? value : "";
}
