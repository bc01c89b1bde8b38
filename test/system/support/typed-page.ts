/** Types the commands of a page of the manual into a shell, in which `blixard` is the program under test. */

import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect } from "vitest";
import { commandsIn } from "../../manual.ts";
import { programFile } from "./program.ts";

export class Shell {
  readonly #directory: string;
  readonly environment: Record<string, string>;

  constructor(directory: string, environment: Readonly<Record<string, string>>) {
    const bin = join(directory, "bin");
    mkdirSync(bin, { recursive: true });
    writeFileSync(join(bin, "blixard"), `#!/bin/sh\nexec '${process.execPath}' '${programFile}' "$@"\n`, {
      mode: 0o755,
    });
    this.#directory = directory;
    this.environment = {
      PATH: `${bin}:${process.env["PATH"]}`,
      HOME: process.env["HOME"] ?? "",
      NO_COLOR: "1",
      LC_ALL: "C.UTF-8",
      XDG_CONFIG_HOME: join(directory, "config"),
      ANSIBLE_HOME: join(directory, "ansible"),
      ...environment,
    };
  }

  /** Throws with the whole output if the command fails. Ansible refuses streams that do not block, so it gets files. */
  async type(line: string): Promise<{ readonly stdout: string; readonly stderr: string }> {
    const script = `{ ${line}\n} </dev/null >.stdout 2>.stderr; status=$?; cat .stdout; cat .stderr >&2; exit $status`;
    const options = { cwd: this.#directory, env: this.environment, timeout: 30 * 60_000 };
    return promisify(execFile)("bash", ["-c", script], options).catch((error: Error & { stdout: string }) => {
      throw new Error(`${error.message}\n${error.stdout}`);
    });
  }

  /** Types each command of a block, and expects the output that the page shows. */
  async typeBlock(block: string, change = (line: string): string => line): Promise<void> {
    for (const { line, output } of commandsIn(block)) {
      const variables = line.startsWith("export ") ? line.split(" ").slice(1) : [];
      Object.assign(this.environment, Object.fromEntries(variables.map((word) => word.split("="))));
      const { stdout } = await this.type(change(line));
      if (output.length > 0) expect(stdout.trimEnd().split("\n"), line).toEqual(output);
    }
  }
}
