/** Derives `registry.ts` from the files of the commands. Listing them at run time would slow the start. */

import { readdirSync } from "node:fs";

/** The file `vm/list.ts` in `directory` is the command `vm:list`. */
export function registrySource(directory: string): string {
  const files = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".ts"));
  const paths = files.map((file) => file.slice(0, -".ts".length));
  const rows = paths.toSorted().map((path) => {
    const id = path.replace("/", ":");
    return `  ${/^\w+$/.test(id) ? id : `"${id}"`}: () => import("../commands/${path}.ts"),`;
  });
  return [
    "// Generated from the files in src/cli/commands by `npm run commands`. Do not edit.\n",
    'import type { Command } from "@oclif/core";\n',
    "export type LoadCommand = () => Promise<{ readonly default: Command.Class }>;\n",
    "/** Every command by its id. A command is loaded only when it runs, so the start is fast. */",
    "export const registry: Readonly<Record<string, LoadCommand>> = {",
    ...rows,
    "};\n",
  ].join("\n");
}
