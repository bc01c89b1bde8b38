/** Reads the pages of the manual and the examples in them. */

import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

export const root = resolve(fileURLToPath(new URL("..", import.meta.url)));

/** Paths from the root of the repository. */
export const pages: readonly string[] = [
  "README.md",
  "CHANGELOG.md",
  "CONTRIBUTING.md",
  "spec/README.md",
  "traces/README.md",
  "test/conformance.md",
  ...readdirSync(join(root, "docs"))
    .filter((name) => name.endsWith(".md"))
    .map((name) => `docs/${name}`),
];

/** The pages of the manual that people write. */
export const handwrittenPages: readonly string[] = pages.filter(
  (page) => /^(README\.md|CONTRIBUTING\.md|docs\/)/.test(page) && page !== "docs/commands.md",
);

export function textOf(page: string): string {
  return readFileSync(join(root, page), "utf8");
}

/** Returns the content of the code blocks with this language. */
export function blocksIn(page: string, language: string): readonly string[] {
  return [...textOf(page).matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\`$`, "gms"))].map(
    ([, block = ""]) => block,
  );
}

/** A command in the manual, and the output that the page shows below it. */
export interface ShownCommand {
  readonly line: string;
  readonly output: readonly string[];
}

/** Returns the commands of a shell block: the lines that begin with `$`. */
export function commandsIn(block: string): readonly ShownCommand[] {
  const commands: { line: string; output: string[] }[] = [];
  for (const line of block.trimEnd().split("\n")) {
    if (line.startsWith("$ ")) commands.push({ line: line.slice(2), output: [] });
    else if (line !== "") commands.at(-1)?.output.push(line);
  }
  return commands;
}

/**
 * Returns the programs that a shell would run for these lines, with their arguments. The shell does not find the
 * programs, so none is run.
 */
export function programsIn(lines: readonly string[]): readonly (readonly string[])[] {
  const directory = mkdtempSync(join(tmpdir(), "blixard-manual-"));
  try {
    // Redirections are removed, so no file is written.
    const typed = lines.map((line) => line.replaceAll(/ \d?>>? ?\S+/g, ""));
    const script = `command_not_found_handle() { printf '%s\\0' "$@" >&3; printf '\\n\\0' >&3; }\nkill() { :; }\n${typed.join("\n")}\n`;
    const { output, status } = spawnSync("/bin/bash", ["-c", script], {
      cwd: directory,
      env: { PATH: "/nonexistent" },
      encoding: "utf8",
      stdio: ["ignore", "ignore", "pipe", "pipe"],
    });
    if (status !== 0 && output[2] !== "") throw new Error(`a shell cannot read the commands:\n${output[2]}`);
    return (output[3] ?? "")
      .split("\0\n\0")
      .filter((words) => words !== "")
      .map((words) => words.split("\0"));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
