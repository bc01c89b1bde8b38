/** Says what a plain line claims about a step: its action, some arguments, and some variables after it. */

import { counted } from "../../../base/counted.ts";
import { UserError } from "../../../base/errors.ts";
import { nearest } from "../../../base/nearest.ts";
import type { NamedAction, NamedActions } from "../../tla/named-actions.ts";
import type { Value } from "../../tla/values/values.ts";
import { recordPart } from "../../tla/values/written-value.ts";
import type { JsonLine } from "./json-line.ts";
import { isJsonObject, type JsonObject, type JsonValues } from "./json-values.ts";

/** A step is a step of `definition` with `args`, after which all of `state` is true. */
export interface Claim {
  readonly definition: string;
  readonly args: readonly Value[];
  readonly state: readonly StateClaim[];
  /** Undefined if the line names none, or if the specification interprets the line. */
  readonly action?: NamedAction;
  /** True if the line names no action, so that it may repeat the state before it. */
  readonly mayStutter?: boolean;
  /** The position of each of `args` among the parameters of `action`. */
  readonly given?: readonly number[];
}

/** A variable, or a part of it such as `term[n1]`. */
interface Place {
  readonly text: string;
  readonly variable: number;
  readonly keys: readonly Value[];
}

export interface StateClaim {
  readonly place: Place;
  readonly written: Value;
}

/** Some fields of an argument, from keys such as `m.term`. */
type RecordPart = Map<string, unknown>;

/** The fields of a plain line. `node` names its node or thread. */
export const plainFields: ReadonlySet<string> = new Set(["action", "args", "state", "node"]);

const example = '{"action": "Acquire", "args": ["c1"], "state": {"owner": "c1"}}';
const selector = /\[(?:"([^"]*)"|([^\]"]+))\]|\.(\w+)/g;
/** Keys such as `log[17]` may be new in each line. */
const mostPlaces = 4096;

export class LineClaims {
  readonly #actions: NamedActions;
  readonly #next: string;
  readonly #variables: readonly string[];
  readonly #values: JsonValues;
  readonly #definitions = new Map<string, string>();
  readonly #places = new Map<string, Place>();

  constructor(actions: NamedActions, next: string, variables: readonly string[], values: JsonValues) {
    this.#actions = actions;
    this.#next = next;
    this.#variables = variables;
    this.#values = values;
  }

  /** Throws `INVALID_ARGUMENT` if the line does not have the form or the names that the specification needs. */
  of(line: JsonLine): Claim {
    const { action: name, args, state: known = {} } = line.fields;
    if (!isJsonObject(known)) throw wrongForm(line, "`state` is not an object");
    const state = Object.keys(known).map((text) => ({
      place: this.#placeOf(text, line),
      written: this.#values.valueOf(known[text], line),
    }));
    if (name === undefined && args === undefined && state.length > 0)
      return { definition: this.#next, args: [], state, mayStutter: true };
    if (typeof name !== "string") throw wrongForm(line, "the line has no field `action` with the name of an action");
    const action = this.#actions.all.get(name);
    if (action === undefined)
      throw unknown(line, name, "an action of the specification", [...this.#actions.all.keys()]);
    const written = argumentsOf(line, action, args ?? {});
    const given: number[] = [];
    const values: Value[] = [];
    for (let index = 0; index < written.length; index++) {
      if (written[index] === undefined) continue;
      given.push(index);
      values.push(this.#argumentOf(written[index], line));
    }
    return { definition: this.#definitionOf(action, given), args: values, state, action, given };
  }

  #argumentOf(json: unknown, line: JsonLine): Value {
    if (!(json instanceof Map)) return this.#values.valueOf(json, line);
    return recordPart(new Map([...(json as RecordPart)].map(([field, part]) => [field, this.#argumentOf(part, line)])));
  }

  #definitionOf(action: NamedAction, given: readonly number[]): string {
    const key = given.length === action.parameters.length ? action.name : `${action.name} ${given.join()}`;
    let definition = this.#definitions.get(key);
    if (definition === undefined) this.#definitions.set(key, (definition = this.#actions.only(action, given)));
    return definition;
  }

  #placeOf(text: string, line: JsonLine): Place {
    const known = this.#places.get(text);
    if (known !== undefined) return known;
    const name = text.replaceAll(selector, "");
    const variable = text.startsWith(name) ? variableIndex(this.#variables, name) : -1;
    if (variable < 0) throw unknown(line, name, "a variable of the specification", this.#variables);
    const keys = [...text.matchAll(selector)].map(
      ([, quoted, key = "", field]) => field ?? this.#values.keyOf(quoted ?? key),
    );
    if (this.#places.size >= mostPlaces) this.#places.clear();
    const place = { text, variable, keys };
    this.#places.set(text, place);
    return place;
  }
}

/** Returns the arguments by position, with undefined for those that the line leaves out. */
function argumentsOf(line: JsonLine, { name, parameters }: NamedAction, args: unknown): readonly unknown[] {
  if (Array.isArray(args)) {
    if (args.length === parameters.length) return args;
    const takes = `${name}(${parameters.join(", ")}) takes ${counted(parameters.length, "argument")}`;
    const next = "Give all arguments in an array, or some of them in an object, by the names of the parameters.";
    throw wrongForm(line, `${takes}, and the line has ${args.length}`, next);
  }
  if (!isJsonObject(args)) throw wrongForm(line, "`args` is neither an array nor an object");
  const parts: RecordPart = new Map();
  for (const key in args) {
    if (parameters.includes(key)) continue;
    const [parameter = "", ...fields] = key.split(".");
    if (!parameters.includes(parameter)) throw unknown(line, parameter, `a parameter of ${name}`, parameters);
    if (Object.hasOwn(args, parameter) || !addPart(parts, [parameter, ...fields], args[key]))
      throw wrongForm(line, `\`args\` has both ${key} and a value that contains it`, "Give one of them.");
  }
  return parameters.map((parameter) => parts.get(parameter) ?? own(args, parameter));
}

/** Returns false if `parts` has a value at, above or below this path already. */
function addPart(parts: RecordPart, [field = "", ...rest]: readonly string[], value: unknown): boolean {
  if (rest.length === 0) return !parts.has(field) && parts.set(field, value).has(field);
  if (!parts.has(field)) parts.set(field, new Map());
  const inner = parts.get(field);
  return inner instanceof Map && addPart(inner as RecordPart, rest, value);
}

/** Quint puts the names of modules before a variable, and joins them by `_` when it writes TLA+. */
function variableIndex(variables: readonly string[], name: string): number {
  const spellings = [name, name.replaceAll("::", "_"), name.replace(/^.*::/, "")];
  return variables.indexOf(spellings.find((one) => variables.includes(one)) ?? "");
}

function own(object: JsonObject, key: string): unknown {
  return Object.hasOwn(object, key) ? object[key] : undefined;
}

function wrongForm({ file, line }: JsonLine, what: string, next?: string): UserError {
  return new UserError("INVALID_ARGUMENT", `${file}:${line}: ${what}`, {
    next: next ?? `A line looks like ${example}. For another form, define Step(line) in the specification.`,
  });
}

function unknown(line: JsonLine, name: string, what: string, known: readonly string[]): UserError {
  const shown = name.slice(0, 80);
  const plain = (text: string): string => text.toLowerCase().replaceAll(/[-_]/g, "");
  const similar = nearest(plain(shown), known.map(plain));
  const meant = known.find((one) => plain(one) === similar);
  const all = known.length === 0 ? "There are none." : `There are: ${known.join(", ")}.`;
  return wrongForm(
    line,
    `${JSON.stringify(shown)} is not ${what}`,
    meant === undefined ? all : `Did you mean ${meant}?`,
  );
}
