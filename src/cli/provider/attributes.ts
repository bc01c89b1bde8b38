/**
 * The attributes of resources. Most come from the flags of commands: `--boot-deadline` becomes `boot_deadline`, and the
 * flag parses its value. So an attribute accepts what its flag accepts, and a new flag needs no code here.
 */

import type { Interfaces } from "@oclif/core";

import { UserError } from "../../base/errors.ts";
import type { Words } from "../../client/settings/setting-forms.ts";
import { isKnown, type Value, type Values } from "./values.ts";
import { helpOf } from "../../client/settings/list-flag.ts";
import { titled } from "../../core/state-machine/texts/former-texts.ts";

/** A type as clients write it in JSON. */
export type ValueType =
  | "string"
  | "number"
  | "bool"
  | readonly ["list", ValueType]
  | readonly ["object", Readonly<Record<string, ValueType>>];

export const textList = ["list", "string"] as const;

/** What the provider reads of a flag of oclif. */
interface FlagDefinition {
  readonly type: "boolean" | "option";
  readonly description?: string;
  readonly helpValue?: string;
  readonly multiple?: boolean;
  readonly required?: boolean;
  readonly default?: unknown;
  readonly options?: readonly string[];
  readonly exclusive?: readonly string[];
  readonly parse: (text: string, command: object, options: object) => unknown;
}

export interface Attribute {
  readonly name: string;
  readonly type: ValueType;
  readonly description: string;
  /** `computed`: only the cluster sets it. */
  readonly use: "required" | "optional" | "computed";
  readonly flag?: { readonly name: string; readonly definition: FlagDefinition };
  /** The value that means the same as null, if the flag has no default of its own. */
  readonly fallback?: Value;
  /** Returns a parsed value in the form in which the cluster stores it. */
  readonly normalized?: (parsed: never) => unknown;
  readonly isSecret?: boolean;
  /** A change replaces the object. */
  readonly replaces?: boolean;
  /** If the configuration omits this optional attribute, it keeps its current value. */
  readonly isKept?: boolean;
  /** Whether an update can change a computed attribute, so that the plan leaves it unknown. Default: it cannot. */
  readonly mayChange?: ((change: Change) => boolean) | undefined;
}

/** An update of an object. `changed` names the attributes whose planned values differ, or are not known yet. */
export interface Change {
  readonly prior: Values;
  readonly planned: Values;
  readonly changed: readonly string[];
}

/** An error about the value of one attribute. Clients show its line. */
export class AttributeError extends UserError {
  readonly attribute: string;

  constructor(attribute: string, { code, message, place }: Pick<UserError, "code" | "message" | "place">) {
    super(code, titled(attribute, message), place);
    this.attribute = attribute;
  }
}

const invalid = (attribute: string, message: string, next: string): AttributeError =>
  new AttributeError(attribute, { code: "INVALID_ARGUMENT", message, place: { next } });

/**
 * Returns an attribute for each flag. `changes` has what differs, by the names of the flags. If it makes a list of a
 * flag with one value, the flag gets the items with commas between them.
 */
export function attributesOf(
  flags: Interfaces.FlagInput,
  changes: Readonly<Record<string, Partial<Attribute>>> = {},
): readonly Attribute[] {
  return Object.entries(flags as unknown as Record<string, FlagDefinition>).map(([name, definition]) => ({
    name: name.replaceAll("-", "_"),
    type: typeOf(definition),
    description: helpOf(definition, ""),
    use: definition.required === true ? "required" : "optional",
    flag: { name, definition },
    ...changes[name],
  }));
}

function typeOf({ type, multiple, helpValue = "" }: FlagDefinition): ValueType {
  if (type === "boolean") return "bool";
  if (multiple === true) return textList;
  return /^N(?:\||$)/.test(helpValue) ? "number" : "string";
}

/** Returns a required text that `parse` checks. */
export function requiredText(name: string, description: string, parse: (text: string) => string): Attribute {
  return { name, type: "string", description, use: "required", flag: { name, definition: { type: "option", parse } } };
}

export function computed(
  name: string,
  type: ValueType,
  description: string,
  mayChange?: Attribute["mayChange"],
): Attribute {
  return { name, type, description, use: "computed", mayChange };
}

/** Returns what the flag of the attribute makes of a known value. Throws `AttributeError`. */
async function parseValue({ name, flag }: Attribute, value: Value = null): Promise<unknown> {
  if (flag === undefined) return value ?? undefined;
  const { definition } = flag;
  if (value === null) return definition.default;
  if (definition.type === "boolean") return value;
  const items = [value].flat();
  if (items.includes(null)) throw invalid(name, "the list contains null", "Remove it, for example with compact().");
  const parse = async (text: string): Promise<unknown> => {
    if (definition.options?.includes(text) === false)
      throw invalid(
        name,
        `${JSON.stringify(text.slice(0, 40))} is not allowed`,
        `Give ${definition.options.join(", ")}.`,
      );
    try {
      return await definition.parse(text, {}, definition);
    } catch (error) {
      if (error instanceof UserError) throw new AttributeError(name, error);
      throw invalid(name, (error as Error).message, "Correct the value.");
    }
  };
  if (definition.multiple === true) return Promise.all(items.map(String).map(parse));
  return items.length === 0 ? definition.default : parse(items.join(","));
}

/** Returns the flags that the known values stand for, as oclif would give them to a command. */
export async function flagsIn<Flags>(attributes: readonly Attribute[], values: Values): Promise<Flags> {
  const flags: Record<string, unknown> = {};
  const isGiven = ({ name }: Attribute): boolean => (values[name] ?? false) !== false && isKnown(values[name]);
  for (const attribute of attributes) {
    const { name, flag } = attribute;
    if (flag === undefined) continue;
    flags[flag.name] = await parseValue(attribute, isKnown(values[name]) ? values[name] : null);
    const rival = attributes.find((it) => flag.definition.exclusive?.includes(it.flag?.name ?? "") && isGiven(it));
    if (rival !== undefined && isGiven(attribute))
      throw invalid(name, `${name} cannot be combined with ${rival.name}`, "Leave one of them out.");
  }
  return flags as Flags;
}

/** Returns whether two values mean the same, such as `2GiB` and `2048`, or null and the default. */
export async function meansSame(attribute: Attribute, one: Value = null, other: Value = null): Promise<boolean> {
  if (!isKnown(one) || !isKnown(other)) return false;
  const { fallback = null, normalized = (parsed: unknown) => parsed } = attribute;
  const meaning = async (value: Value): Promise<string> => {
    const isEmpty = value === null || (Array.isArray(value) && value.length === 0);
    const parsed = await parseValue(attribute, isEmpty ? fallback : value);
    return JSON.stringify(parsed === undefined || parsed === false ? null : normalized(parsed as never), inOrder);
  };
  return (await meaning(one)) === (await meaning(other));
}

/** A JSON replacer that sorts keys, because parsed fields have the order that the user wrote, as in `4w,7d`. */
function inOrder(_: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([one], [other]) => (one < other ? -1 : 1)));
}

/** For `normalized` of a list whose order has no meaning. */
export function inAnyOrder(items: readonly unknown[]): readonly string[] {
  return items.map((item) => JSON.stringify(item, inOrder)).sort();
}

/** Returns the values of the attributes whose flags the cluster reports as `words`. The others are null. */
export function valuesOf(attributes: readonly Attribute[], words: Words): Values {
  const valueOf = (type: ValueType, word: Words[string]): Value => {
    if (word === undefined || word === "") return null;
    if (type === "number") return Number(word);
    if (type === "string") return String(word);
    if (type === "bool") return word === true;
    const items = typeof word === "string" ? word.split(",") : (word as readonly string[]);
    return items.length === 0 ? null : items;
  };
  return Object.fromEntries(
    attributes.flatMap(({ name, type, flag }) => (flag === undefined ? [] : [[name, valueOf(type, words[flag.name])]])),
  );
}

/** Returns the state with what the cluster has. Where both mean the same, the spelling of the user stays. */
export async function refreshed(attributes: readonly Attribute[], state: Values, found: Values): Promise<Values> {
  const values = { ...state };
  for (const attribute of attributes) {
    const { name } = attribute;
    if (name in found && !(await meansSame(attribute, state[name], found[name]))) values[name] = found[name] ?? null;
  }
  return values;
}

/** Writes the flags in a text as their attributes, except in the commands that it quotes. */
export function withAttributeNames(text: string, attributes: readonly Attribute[]): string {
  return text.replaceAll(/`[^`]*`|"[^"]*"|--([a-z][a-z\d-]*)/g, (found, name: string | undefined) => {
    const attribute = name === undefined ? undefined : attributes.find(({ flag }) => flag?.name === name);
    return attribute === undefined ? found : `\`${attribute.name}\``;
  });
}
