/** Values of histories, as EDN and JSON have them. */

export type Data = null | boolean | number | bigint | string | Name | List | DataMap | Tagged;

/** A keyword such as `:read`, a symbol, a character or an exact decimal number, with its text in the file. */
export interface Name {
  readonly kind: "name";
  readonly text: string;
}

/** A vector, list or array, or a set. */
export interface List {
  readonly kind: "list" | "set";
  readonly items: readonly Data[];
}

export interface DataMap {
  readonly kind: "map";
  readonly entries: readonly (readonly [Data, Data])[];
}

export interface Tagged {
  readonly kind: "tagged";
  readonly tag: string;
  readonly value: Data;
}

/** An error in a text, with the number of its line from 1. */
export class SyntaxFault extends Error {
  readonly line: number;

  constructor(line: number, what: string) {
    super(what);
    this.line = line;
  }
}

/** A value with the number of the line on which it begins. */
export interface PlacedData {
  readonly value: Data;
  readonly line: number;
}

/** Returns the value as EDN. Equal values have equal texts: the order in sets and maps does not matter. */
export function dataText(data: Data): string {
  if (data === null) return "nil";
  if (typeof data === "string") return JSON.stringify(data);
  if (typeof data !== "object") return Object.is(data, -0) ? "-0" : String(data);
  switch (data.kind) {
    case "name":
      return data.text;
    case "list":
      return `[${data.items.map(dataText).join(" ")}]`;
    case "set":
      return `#{${data.items.map(dataText).sort().join(" ")}}`;
    case "map":
      return `{${data.entries
        .map(([key, value]) => `${dataText(key)} ${dataText(value)}`)
        .sort()
        .join(", ")}}`;
    case "tagged":
      return `#${data.tag} ${dataText(data.value)}`;
  }
}

/** Returns the name of a keyword without its colon, or the text of a string. */
export function nameOf(data: Data | undefined): string | undefined {
  if (typeof data === "string") return data;
  return isName(data) && data.text.startsWith(":") ? data.text.slice(1) : undefined;
}

export function isMap(data: Data | undefined): data is DataMap {
  return typeof data === "object" && data !== null && data.kind === "map";
}

export function isList(data: Data | undefined): data is List {
  return typeof data === "object" && data !== null && data.kind === "list";
}

function isName(data: Data | undefined): data is Name {
  return typeof data === "object" && data !== null && data.kind === "name";
}

/** Returns the value of the field `name`, whose key is a keyword or a string. */
export function fieldOf({ entries }: DataMap, name: string): Data | undefined {
  return entries.find(([key]) => nameOf(key) === name)?.[1];
}
