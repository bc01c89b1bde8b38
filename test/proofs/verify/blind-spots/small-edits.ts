/**
 * Makes the small edits of honest traces: each field changed or left out, and each line dropped or repeated. An edit is
 * made in one line, and in all lines that say the same, as a deterministic bug would make it on all nodes. `damage.ts`
 * changes the stamps and the order of lines.
 */

import { lineProblem } from "../../../../src/trace/schema.ts";
import { type Line, otherValues } from "../../../unit/checker/verify/line-change.ts";
import type { Files } from "../../../unit/checker/verify/run-files.ts";

type Key = string | number;

/** A line of a run, or a field at any depth of it. */
export interface Location {
  readonly line: Line;
  readonly path: readonly Key[];
}

export interface Edit {
  /** The kind of the edit: `field Apply.vmChanges[].owner`, `all omit LaunchVm.once`, `hidden drop StopVm`. */
  readonly kind: string;
  /** The place and the new value, for people. */
  readonly what: string;
  /** Returns the lines that take the place of each edited line. */
  readonly replacements: () => ReadonlyMap<Line, readonly Line[]>;
}

const stamps: ReadonlySet<Key> = new Set(["group", "node", "incarnation", "seq", "clock"]);
const absent = Symbol("absent");

/** Returns the name of a field without its indices: `Apply.vmChanges[].owner`. For a line, its event. */
export function nameOf({ line, path }: Location): string {
  return line.event + path.map((key) => (typeof key === "number" ? "[]" : `.${key}`)).join("");
}

/** Yields each line, and each field in it but its stamps. */
export function* locationsOf(files: Files): Generator<Location> {
  for (const line of files.flatMap(({ lines }) => lines)) {
    yield { line, path: [] };
    for (const path of pathsIn(line)) if (!stamps.has(path[0]!)) yield { line, path };
  }
}

function* pathsIn(value: unknown, path: readonly Key[] = []): Generator<readonly Key[]> {
  if (typeof value !== "object" || value === null) return;
  for (const [key, inside] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
    yield [...path, key];
    yield* pathsIn(inside, [...path, key]);
  }
}

export function valueAt({ line, path }: Location): unknown {
  return path.reduce<unknown>((value, key) => (value as Record<Key, unknown> | undefined)?.[key], line);
}

function withValue(value: unknown, [key, ...rest]: readonly Key[], next: unknown): unknown {
  if (key === undefined) return next;
  const inside = withValue((value as Record<Key, unknown>)[key], rest, next);
  if (Array.isArray(value))
    return inside === absent ? value.toSpliced(Number(key), 1) : value.with(Number(key), inside);
  const { [key]: _, ...others } = value as Record<Key, unknown>;
  return inside === absent ? others : { ...others, [key]: inside };
}

/** Makes the edits of one run. */
export class SmallEdits {
  readonly #lines: readonly Line[];
  readonly #nodes: readonly string[];
  readonly #words: ReadonlyMap<Key, ReadonlySet<string>>;

  /** `words` has, by the name of a field, the fixed words that it has in any run. */
  constructor(files: Files, words: ReadonlyMap<Key, ReadonlySet<string>>) {
    this.#lines = files.flatMap(({ lines }) => lines);
    this.#nodes = [...new Set(this.#lines.map(({ node }) => node))];
    this.#words = words;
  }

  at(location: Location): readonly Edit[] {
    if (location.path.length === 0) return this.#ofLine(location.line);
    const changes = this.#otherValuesAt(location).flatMap((value) => this.#ofField("field", location, value));
    // `BlixardTrace.tla` reads a missing `room` as "", so omitting this value is no edit.
    if (nameOf(location) === "Resume.vms[].room" && valueAt(location) === "") return changes;
    return [...changes, ...this.#ofField("omit", location, absent)];
  }

  #ofLine(line: Line): readonly Edit[] {
    if (line.event === "Header") return [];
    const what = `of ${line.node} at line ${line.seq}`;
    const all = (): readonly Line[] => this.#lines.filter(({ event }) => event === line.event);
    const dropped = (lines: readonly Line[]) => new Map(lines.map((one) => [one, []]));
    // The clocks of `filesOf` are even.
    const repeated = (lines: readonly Line[]) =>
      new Map(lines.map((one) => [one, [{ ...one, clock: one.clock - 1 }, one]]));
    return [
      { kind: `hidden drop ${line.event}`, what, replacements: () => dropped([line]) },
      { kind: `hidden duplicate ${line.event}`, what, replacements: () => repeated([line]) },
      { kind: `all drop ${line.event}`, what: "", replacements: () => dropped(all()) },
      { kind: `all duplicate ${line.event}`, what: "", replacements: () => repeated(all()) },
    ];
  }

  /** A value that the schema refuses shows nothing about the specification, so it is used only if there is no other. */
  #otherValuesAt(location: Location): readonly unknown[] {
    const value = valueAt(location);
    const words = [...(this.#words.get(location.path.at(-1)!) ?? [])];
    const others = words.includes(value as string) ? words.filter((word) => word !== value) : [];
    const plausible = [...others, ...(others.length === 0 ? otherValues(value, this.#nodes) : [])];
    // A digest stays one if a digit is appended.
    if (location.path.at(-1) === "digest") plausible.push(`${String(value)}0`);
    const valid = plausible.filter((other) => lineProblem(withValue(location.line, location.path, other)) === null);
    return valid.length > 0 ? valid : plausible.slice(0, 1);
  }

  #ofField(verb: string, location: Location, value: unknown): readonly Edit[] {
    const { line } = location;
    const change = `${JSON.stringify(valueAt(location))} → ${value === absent ? "nothing" : JSON.stringify(value)}`;
    const what = `of ${line.node} at line ${line.seq}: ${change.slice(0, 200)}`;
    const edited = (locations: readonly Location[]) => {
      const lines = new Map<Line, readonly Line[]>();
      // From the end, because an item that is left out moves the later ones.
      for (const one of locations.toReversed())
        lines.set(one.line, [withValue(lines.get(one.line)?.[0] ?? one.line, one.path, value) as Line]);
      return lines;
    };
    return [
      { kind: `${verb} ${nameOf(location)}`, what, replacements: () => edited([location]) },
      { kind: `all ${verb} ${nameOf(location)}`, what, replacements: () => edited(this.#twinsOf(location)) },
    ];
  }

  /**
   * Returns the places that say the same. An item of a list, such as an entry or a change, is the same in the lines of
   * all events. Any other field is the same in the lines of its event that have its value.
   */
  #twinsOf({ line, path }: Location): readonly Location[] {
    const isInItem = typeof path[1] === "number";
    const fact = JSON.stringify(valueAt({ line, path: path.slice(0, isInItem ? 2 : 1) }));
    const field = path[0]!;
    return this.#lines.flatMap((other): Location[] => {
      const value = other[field];
      if (!isInItem) return other.event === line.event && JSON.stringify(value) === fact ? [{ line: other, path }] : [];
      const items: readonly unknown[] = Array.isArray(value) && other["group"] === line["group"] ? value : [];
      return items.flatMap((item, at) =>
        JSON.stringify(item) === fact ? [{ line: other, path: path.with(1, at) }] : [],
      );
    });
  }
}

/** Returns the run with these replacements. The lines are numbered anew, so that no gap shows the edit. */
export function editedFiles(files: Files, replacements: ReadonlyMap<Line, readonly Line[]>): Files {
  const last = new Map<string, number>();
  return files.map(({ path, lines: honest }) => {
    const lines = honest.flatMap((line) => replacements.get(line) ?? [line]);
    const numbers = lines.map(({ node }) => last.set(node, (last.get(node) ?? 0) + 1).get(node)!);
    return { path, lines, numbers };
  });
}
