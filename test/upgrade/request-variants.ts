/** Derives from a request those with zeros and missing fields. The wire tells a zero from an absent field. */

import type { Json } from "../system/support/program.ts";

export interface Variant {
  readonly title: string;
  readonly fields: Json;
}

type Path = readonly string[];

const isMessage = (value: Json): boolean => typeof value === "object" && !Array.isArray(value);

/** Returns the paths of all fields, also of those in messages and in the first message of a list. */
function pathsIn(message: Json): readonly Path[] {
  return Object.entries<Json>(message).flatMap(([field, value]) => {
    if (isMessage(value)) return [[field], ...pathsIn(value).map((path) => [field, ...path])];
    const inner = Array.isArray(value) && isMessage(value[0]) ? pathsIn(value[0]) : [];
    return [[field], ...inner.map((path) => [field, "0", ...path])];
  });
}

function zeroOf(value: Json): Json {
  if (typeof value === "object") return Array.isArray(value) ? [] : {};
  return typeof value === "number" ? 0 : typeof value === "string" ? "" : false;
}

function changed(message: Json, [field = "", ...rest]: Path, change: (value: Json) => Json): Json {
  const value = rest.length === 0 ? change(message[field]) : changed(message[field], rest, change);
  return Array.isArray(message) ? [value, ...message.slice(1)] : { ...message, [field]: value };
}

/** Returns all combinations of absent, zero and given for these fields, without the other fields. */
function combinations(fields: Json, [field, ...others]: readonly string[]): readonly Json[] {
  if (field === undefined) return [{}];
  const choices = [{}, { [field]: zeroOf(fields[field]) }, { [field]: fields[field] }];
  return combinations(fields, others).flatMap((rest) => choices.map((choice) => ({ ...choice, ...rest })));
}

export function variantsOf(fields: Json, crossed: readonly string[] = []): readonly Variant[] {
  const paths = pathsIn(fields);
  return [
    { title: "whole", fields },
    ...paths.map((path) => ({ title: `without ${path.join(".")}`, fields: changed(fields, path, () => undefined) })),
    ...paths.map((path) => ({ title: `zero for ${path.join(".")}`, fields: changed(fields, path, zeroOf) })),
    ...Object.keys(fields).map((field) => ({ title: `only ${field}`, fields: { [field]: fields[field] } })),
    ...combinations(fields, crossed).map((some) => ({ title: JSON.stringify(some), fields: some })),
  ].filter(({ fields: one }, at, all) => all.findIndex((other) => isSame(other.fields, one)) === at);
}

const isSame = (one: Json, other: Json): boolean => JSON.stringify(one) === JSON.stringify(other);
