import { lawTable } from "../law-table.ts";

/** Returns what an invariant says in plain words. Without an entry in the table, these are the words of its name. */
export function lawWords(law: string): string {
  return lawTable.get(law)?.words ?? wordsOfName(law);
}

/** Splits a name of the specification: `NoVmRunsTwice` becomes "no VM runs twice". */
export function wordsOfName(name: string): string {
  const words = name.replaceAll(/(?<=[a-z\d])(?=[A-Z])|_/g, " ").toLowerCase();
  return words.replaceAll(/\bvm(?=s?\b)/g, "VM");
}

/** Returns what one step that exercises the invariant is called, and what several are. */
export function stepWords(law: string): readonly [string, string] {
  return lawTable.get(law)?.steps ?? ["step", "steps"];
}
