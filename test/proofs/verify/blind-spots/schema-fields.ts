/** Lists the events and the fields that the schema allows, and those that runs have. */

import { readSchema } from "../../../../src/trace/schema-file.ts";
import type { Files } from "../../../unit/checker/verify/run-files.ts";
import { nameOf, locationsOf } from "./small-edits.ts";

export interface Schema {
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, Schema>>;
  readonly const?: string;
  readonly enum?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly allOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
}

/**
 * Returns the events and fields of the schema that no run has. A field of a line counts for each of its events. A field
 * at a greater depth counts once, because all lines share its definition.
 */
export function missingFields(runs: Iterable<Files>, schema = readSchema() as Schema): readonly string[] {
  const present = new Set([...runs].flatMap((files) => [...locationsOf(files)].map(nameOf)));
  const resolved = (part: Schema): Schema =>
    part.$ref ? resolved(schema.$defs![part.$ref.split("/").at(-1)!]!) : part;
  const namesOfField = new Map<Schema | string, string[]>();
  const visit = (given: Schema, name: string): void => {
    const { properties = {}, items, allOf = [], oneOf = [] } = resolved(given);
    for (const part of [...allOf, ...oneOf]) if (part.$ref !== "#/$defs/stamp") visit(part, name);
    if (items !== undefined) visit(items, `${name}[]`);
    for (const [key, field] of Object.entries(properties)) {
      const identity = name.includes(".") ? field : `${name}.${key}`;
      namesOfField.set(identity, [...(namesOfField.get(identity) ?? []), `${name}.${key}`]);
      visit(field, `${name}.${key}`);
    }
  };
  for (const line of schema.oneOf!) {
    const { const: only, enum: events = [only!] } = resolved(line).properties!["event"]!;
    for (const event of events) visit(line, event);
  }
  return [...namesOfField.values()].flatMap((names) => (names.some((name) => present.has(name)) ? [] : [names[0]!]));
}
