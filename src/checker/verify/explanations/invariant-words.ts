import { invariantTable } from "../invariant-table.ts";

/** Returns what an invariant says in plain words. Without an entry in the table, these are the words of its name. */
export function invariantWords(invariant: string): string {
  return invariantTable.get(invariant)?.words ?? wordsOfName(invariant);
}

/** Splits a name of the specification: `NoVmRunsTwice` becomes "no VM runs twice". */
export function wordsOfName(name: string): string {
  const words = name.replaceAll(/(?<=[a-z\d])(?=[A-Z])|_/g, " ").toLowerCase();
  return words.replaceAll(/\bvm(?=s?\b)/g, "VM");
}

/** Returns what one step that exercises the invariant is called, and what several are. */
export function stepWords(invariant: string): readonly [string, string] {
  return invariantTable.get(invariant)?.steps ?? ["step", "steps"];
}
