/** Fails for each deprecation by the programs of QEMU that concerns blixard, unless it has a reason here. */

import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

const reasons: readonly (readonly [warning: RegExp, reason: string])[] = [
  [
    /dh-params\.pem/,
    "Without the file, qemu-nbd 7.2 computes a group at each start, which takes seconds. Later ones do not need it.",
  ],
  [
    /pc-q35-7\.2/,
    "Images keep this type, because it is a part of their digest. `--machine-type` changes that of a VM.",
  ],
  [/QMP command query-kvm /, "Only a QEMU that refuses query-accelerators gets it."],
];

const reasonFor = (warning: string): string | undefined => reasons.find(([pattern]) => pattern.test(warning))?.[1];

/** Returns the distinct warnings of deprecation in the output of programs. */
export function deprecationsIn(output: string): readonly string[] {
  return [...new Set(output.split("\n").filter((line) => /deprecat/i.test(line)))];
}

/** QEMU warns of no command. Returns a warning for each one that its schema deprecates, and that the sources name. */
function deprecatedCommands(qemu: string): readonly string[] {
  const input = ["qmp_capabilities", "query-qmp-schema", "quit"].map((execute) => JSON.stringify({ execute })).join("");
  const args = ["-M", "none", "-nodefaults", "-display", "none", "-qmp", "stdio"];
  const lines = execFileSync(qemu, args, { input, encoding: "utf8", maxBuffer: 2 ** 26 }).split("\n");
  type Entry = { readonly name: string; readonly features?: readonly string[] };
  const schema: readonly Entry[] = JSON.parse(lines.find((line) => line.startsWith('{"return": [')) ?? "").return;
  const folder = join(import.meta.dirname, "../../src/drivers");
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".ts"));
  const sources = files.map((file) => readFileSync(join(folder, file), "utf8")).join();
  const used = schema.filter(({ name, features }) => features?.includes("deprecated") && sources.includes(`"${name}"`));
  return used.map(({ name }) => `the QMP command ${name} is deprecated`);
}

/** Prints each warning with its reason, and returns the exit status. */
export function checkDeprecations(warnings: readonly string[], print = console.log): number {
  for (const [index, warning] of warnings.entries()) {
    const reason = reasonFor(warning);
    if (reason !== undefined && warnings.slice(0, index).map(reasonFor).includes(reason)) continue;
    // The summary of `.ci/run` repeats the lines that begin with FAIL.
    print(reason === undefined ? ` FAIL  deprecated without a listed reason: ${warning}` : `${warning}\n  ${reason}`);
  }
  if (warnings.every(reasonFor)) return 0;
  print("Use what replaces them, or give a reason in test/newest/deprecations.ts.");
  return 1;
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) {
  const logged = deprecationsIn(readFileSync(process.argv[2] ?? "", "utf8"));
  process.exitCode = checkDeprecations([...logged, ...deprecatedCommands("/usr/real/qemu-system-x86_64")]);
}
