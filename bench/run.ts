/** Runs one benchmark: `npm run bench -- NAME [FLAGS]`. Without a name, or with an unknown one, it lists them. */

import { fileURLToPath } from "node:url";
import { benchmarks, splitArguments } from "./benchmarks.ts";

function usage(): string {
  const lines = [...benchmarks].map(([name, { about }]) => `  ${name.padEnd(13)}${about}\n`);
  return `Usage: npm run bench -- NAME [FLAGS]\n\n${lines.join("")}`;
}

const { name, rest } = splitArguments(process.argv.slice(2));
const benchmark = name === undefined ? undefined : benchmarks.get(name);
if (benchmark !== undefined) {
  const program = new URL(benchmark.file, import.meta.url);
  // Each benchmark is a program that reads its own arguments.
  process.argv = [process.execPath, fileURLToPath(program), ...rest];
  await import(program.href);
} else if (name === undefined) {
  process.stdout.write(usage());
} else {
  process.stderr.write(`There is no benchmark called ${name}.\n${usage()}`);
  process.exitCode = 2;
}
