/** What a kind of resource must do, and the part of a plan that is the same for all kinds. */

import { UserError } from "../../base/errors.ts";
import { parseName } from "../../client/values/name.ts";
import { recover } from "../../base/os/expected-errors.ts";
import { type Attribute, meansSame, requiredText } from "./attributes.ts";
import type { Operation } from "./operation.ts";
import { isKnown, unknownValue, type Value, type Values } from "./values.ts";

export interface Described {
  readonly description: string;
  /** The first one names the object. */
  readonly attributes: readonly Attribute[];
}

export interface DataSource extends Described {
  read(operation: Operation, config: Values): Promise<Values>;
}

/** `create` and `update` return at least the values that the plan has left unknown. */
export interface Resource extends Described {
  /** Throws if the values, which are all known, contradict each other. Runs without a connection to the cluster. */
  validate?(config: Values): Promise<unknown>;
  /** Adds what only the cluster knows to a plan that creates or changes the object. */
  review?(operation: Operation, plan: Plan): Promise<Plan>;
  /** `review` is also called if the configuration is unchanged, because it names files. */
  readonly hasFiles?: true;
  reviewRemoval?(operation: Operation, state: Values): void;
  /** Returns why the cluster would refuse to remove the object at present. */
  obstacle?(operation: Operation, state: Values): Promise<Obstacle | null>;
  create(operation: Operation, planned: Values): Promise<Values>;
  /** Returns null if the object is gone. After an import, the state has only the first attribute. */
  read(operation: Operation, state: Values): Promise<Values | null>;
  /** Absent if every change replaces the object. */
  update?(operation: Operation, planned: Values, prior: Values, config: Values): Promise<Values>;
  remove(operation: Operation, state: Values): Promise<unknown>;
}

export interface Obstacle {
  readonly why: string;
  readonly next: string;
  /**
   * Which plans are refused. `replacement`: those that replace the object, because they would update its dependents too
   * late; destroying it together with them is allowed. `removal`: also those that destroy it. Absent: only warn.
   */
  readonly prevents?: "replacement" | "removal";
}

export interface Plan {
  /** Null for a new object. */
  readonly prior: Values | null;
  /** Unlike `planned`, it lacks the values that are only kept. */
  readonly config: Values;
  readonly planned: Values;
  /** The attributes that the configuration changes. */
  readonly changed: readonly string[];
  /** Those of them that replace the object. */
  readonly replacing: readonly string[];
}

/**
 * Compares a configuration with the state. It asks no cluster, because the client plans again before it applies, and
 * demands the same values.
 */
export async function planOf(attributes: readonly Attribute[], prior: Values | null, config: Values): Promise<Plan> {
  const planned: Record<string, Value> = {};
  for (const attribute of attributes.filter(({ use }) => use !== "computed")) {
    const { name, isKept = false } = attribute;
    const was = prior?.[name] ?? null;
    const wanted = config[name] ?? null;
    // Clients accept the prior value in place of the configured one, unless it is null.
    const stays = was !== null && ((isKept && wanted === null) || (await meansSame(attribute, was, wanted)));
    planned[name] = stays ? was : wanted;
  }
  const changed: Attribute[] = [];
  for (const attribute of attributes.filter(({ use }) => use !== "computed"))
    if (!(await meansSame(attribute, prior?.[attribute.name], planned[attribute.name]))) changed.push(attribute);
  const names = changed.map(({ name }) => name);
  for (const { name, mayChange } of attributes.filter(({ use }) => use === "computed")) {
    const stays = prior !== null && (names.length === 0 || mayChange?.({ prior, planned, changed: names }) !== true);
    planned[name] = stays ? (prior[name] ?? null) : unknownValue;
  }
  const replacing = changed.filter(({ replaces }) => prior !== null && replaces === true);
  return { prior, config, planned, changed: names, replacing: replacing.map(({ name }) => name) };
}

/** Returns the state after an apply. Clients demand every value that the plan has shown. */
export function settled(planned: Values, result: Values): Values {
  return Object.fromEntries(
    Object.entries(planned).map(([name, value]) => [name, isKnown(value) ? value : (result[name] ?? null)]),
  );
}

/** The name of an object that cannot be renamed. */
export function nameAttribute(what: string): Attribute {
  return { ...requiredText("name", `Name of the ${what}.`, (text) => parseName(text, what)), replaces: true };
}

/** Advice for an object that the cluster has and the state lacks. */
export function importAdvice(type: string, id: string): string {
  return `Import it with \`tofu import ${type}.NAME ${id}\`, or choose another name.`;
}

export function existsAlready(type: string, what: string, id: string): UserError {
  return new UserError("ALREADY_EXISTS", `${what} ${id} exists already`, { next: importAdvice(type, id) });
}

/** For `catch`: an object that is gone is no error. */
export const nullIfAbsent = recover(null, "NOT_FOUND");
