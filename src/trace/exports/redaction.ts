import { assert, present } from "../../base/assert.ts";
import type { TraceLine } from "../event.ts";
import { readSchema } from "../schema-file.ts";

/** The parts of JSON Schema by which `trace.schema.json` defines the content of texts. */
interface Schema {
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, Schema>>;
  readonly holds?: "word" | "vm-name" | "node-name" | "address" | "firewall-rule" | "free-text" | "numeric-addresses";
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly allOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
}

/**
 * Returns a function that removes names and free text, which people entered, from lines. Names of VMs and nodes become
 * `vm-1`, `node-1` and so on, in the order of their appearance. Free text becomes `redacted`. The same name always gets
 * the same pseudonym, so the lines are still valid steps of the specification. Addresses become `10.0.0.1` and so on,
 * and firewall rules `rule-1`. Addresses in the form of numbers are left out. Ids and fixed words stay unchanged. The
 * lines must satisfy the schema.
 */
export function redaction(): (line: TraceLine) => TraceLine {
  const redactor = new LineRedactor();
  return (line) => redactor.redact(line);
}

/** Other records of an export can use the same pseudonyms as its lines. */
export class LineRedactor {
  readonly #schema = readSchema() as Schema;
  readonly vms = new Pseudonyms((number) => `vm-${number}`);
  readonly nodes = new Pseudonyms((number) => `node-${number}`);
  readonly #addresses = new Pseudonyms((number) => `10.${number >> 16}.${(number >> 8) & 255}.${number & 255}`);
  readonly #rules = new Pseudonyms((number) => `rule-${number}`);

  redact(line: TraceLine): TraceLine {
    return this.#value(line, this.#schema) as TraceLine;
  }

  #value(value: unknown, given: Schema): unknown {
    const schema = this.#resolved(given);
    if (typeof value === "string") return this.#text(value, schema);
    if (Array.isArray(value)) {
      const items = present(schema.items, "the schema says what a list holds");
      return value.map((item) => this.#value(item, items));
    }
    if (typeof value !== "object" || value === null) return value;
    const fields = this.#fields(value as Readonly<Record<string, unknown>>, schema);
    return Object.fromEntries(
      Object.entries(value).flatMap(([name, inside]) => {
        const field = present(fields.get(name), `the schema knows the field ${name}`);
        return field.holds === "numeric-addresses" ? [] : [[name, this.#value(inside, field)]];
      }),
    );
  }

  #text(text: string, { holds, const: only, enum: choice }: Schema): string {
    switch (holds) {
      case "vm-name":
        return this.vms.of(text);
      case "node-name":
        return this.nodes.of(text);
      case "address":
        // Keep the wildcard address, because the specification must recognize it.
        return text === "0.0.0.0" ? text : this.#addresses.of(text);
      case "firewall-rule":
        return this.#rules.of(text);
      case "free-text":
        return text === "" ? "" : "redacted";
      default:
        assert(holds === "word" || only !== undefined || choice !== undefined, "the schema says what every text holds");
        return text;
    }
  }

  #resolved(schema: Schema): Schema {
    if (schema.$ref === undefined) return schema;
    const name = schema.$ref.slice("#/$defs/".length);
    return this.#resolved(present(this.#schema.$defs?.[name], `the schema defines ${name}`));
  }

  /** Returns the schemas of the fields of `value`, collected from all parts of its schema. */
  #fields(value: Readonly<Record<string, unknown>>, schema: Schema): ReadonlyMap<string, Schema> {
    const { properties = {}, allOf = [], oneOf = [] } = schema;
    const fields = new Map(Object.entries(properties));
    const chosen = oneOf.map((part) => this.#resolved(part)).find((part) => this.#fits(value, part));
    for (const part of chosen === undefined ? allOf : [...allOf, chosen])
      for (const [name, field] of this.#fields(value, this.#resolved(part))) fields.set(name, field);
    return fields;
  }

  #fits(value: Readonly<Record<string, unknown>>, { required = [], properties = {} }: Schema): boolean {
    return (
      required.every((name) => name in value) &&
      Object.entries(properties).every(([name, { const: only, enum: choice }]) => {
        if (!(name in value)) return true;
        if (only !== undefined) return value[name] === only;
        return choice === undefined || choice.includes(value[name]);
      })
    );
  }
}

export class Pseudonyms {
  readonly #numbered: (number: number) => string;
  readonly #known = new Map<string, string>();

  constructor(numbered: (number: number) => string) {
    this.#numbered = numbered;
  }

  of(name: string): string {
    if (name === "") return "";
    let pseudonym = this.#known.get(name);
    if (pseudonym === undefined) this.#known.set(name, (pseudonym = this.#numbered(this.#known.size + 1)));
    return pseudonym;
  }
}
