/**
 * Completion in real shells at a terminal: with the text that Tab inserts, Enter must pass exactly the key to the
 * command and run nothing else.
 */

import { spawn, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { eventually } from "../support/eventually.ts";
import { programFile, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();

/** The rests of keys by number. Each key is completed from `/q/NUMBER`. */
const rests = [
  "$(touch${IFS}X);touch X|`touch X`&>X",
  `it's "a\\b'c"\\`,
  "~/~*?[b]{c,d} #e#",
  "!!a!b ^x^y^ %1 $'c'",
  "a:b=c@d<e>(f)",
  "grüße/日本/🙂 -x  ",
];
const keyOf = (number: number): string => `/q/${String(number).padStart(2, "0")}${rests[number]}`;

let bin = "";
let address = "";

beforeAll(async () => {
  const cluster = await run.cluster(1);
  address = cluster.node("n1").address;
  for (const key of [...[...rests.keys()].map(keyOf), "/two/a b", "/two/a$c", "/two/plain"])
    succeeded(await cluster.node("n1").cli(["kv", "put", key, "1"]));
  bin = join(run.directory, "bin");
  const answers = join(run.directory, "answers");
  for (const directory of [bin, answers]) mkdirSync(directory);
  // A script in place of the program. It stores the arguments of each command, and forwards requests for completion to
  // the real program. It repeats the answer if another shell or another quotation leads to the same request.
  const front = `#!/bin/sh
case $1 in
__complete* | completion)
  answer=$(printf '%s\\0' "$@" | sha256sum)
  answer='${answers}'/\${answer%% *}
  [ -e "$answer" ] || { '${process.execPath}' '${programFile}' "$@" >"$answer.$$" && mv "$answer.$$" "$answer"; } || exit
  exec cat "$answer" ;;
esac
printf '%s\\0' "$@" >"$GIVEN.part" && mv "$GIVEN.part" "$GIVEN"
`;
  writeFileSync(join(bin, "blixard"), front, { mode: 0o755 });
});

const starts = {
  bash: { command: "bash --noprofile --norc -i", load: 'eval "$(blixard completion bash)"' },
  zsh: {
    command: "zsh -f -i",
    load: "autoload -Uz compinit && compinit -u -D && setopt interactive_comments && source <(blixard completion zsh)",
  },
  fish: { command: "fish --private --no-config -i", load: "blixard completion fish | source" },
} as const;

/**
 * Types `lines` with their Tabs, and Enter after each. Returns the arguments that the program received for each line.
 */
async function typed(shell: keyof typeof starts, lines: readonly string[]): Promise<readonly (readonly string[])[]> {
  // The shell of an earlier test may still write to its directory.
  const directory = mkdtempSync(join(run.directory, `${shell}-`));
  const given = join(directory, "given");
  const environment = {
    PATH: `${bin}:${process.env["PATH"]}`,
    HOME: directory,
    TERM: "xterm",
    LC_ALL: "C.UTF-8",
    BLIXARD_ADDR: address,
    GIVEN: given,
  };
  const terminal = spawn("script", ["-q", "-c", starts[shell].command, "/dev/null"], {
    cwd: directory,
    env: environment,
    stdio: ["pipe", "pipe", "ignore"],
  });
  let screen = "";
  terminal.stdout.setEncoding("utf8").on("data", (text: string) => (screen += text));
  const enter = async (line: string): Promise<readonly string[]> => {
    rmSync(given, { force: true });
    terminal.stdin.write(`${line}\r`);
    await eventually(
      () => readdirSync(directory).includes("given"),
      60_000,
      `the command that ${JSON.stringify(line)} runs`,
    ).catch((error: unknown) => {
      throw new Error(`${String(error)}\n${screen.slice(-3000)}`);
    });
    return readFileSync(given, "utf8").split("\0").slice(0, -1);
  };
  const seen: (readonly string[])[] = [];
  try {
    await enter(`${starts[shell].load}; blixard ready`);
    for (const line of lines) seen.push(await enter(line));
  } finally {
    terminal.stdin.end();
    terminal.kill();
  }
  expect(
    readdirSync(directory).filter((name) => /^[X=]/.test(name)),
    "files that a key made",
  ).toEqual([]);
  return seen;
}

describe.each(["bash", "zsh", "fish"] as const)("%s", (shell) => {
  const isMissing = spawnSync(shell, ["--version"]).error !== undefined;
  test.skipIf(isMissing)(
    `inserts every key as one word${isMissing ? ` (skipped: ${shell} is not installed)` : ""}`,
    async () => {
      const numbers = [...rests.keys()];
      const prefixes = numbers.map((number) => `/q/${String(number).padStart(2, "0")}`);
      const lines = ["", "'", '"'].flatMap((quote) => prefixes.map((prefix) => `blixard kv get ${quote}${prefix}\t`));
      const keys = numbers.map((number) => ["kv", "get", keyOf(number)]);
      expect(await typed(shell, lines)).toEqual([...keys, ...keys, ...keys]);
    },
  );

  test.skipIf(isMissing)(
    `completes what is typed in parts${isMissing ? ` (skipped: ${shell} is not installed)` : ""}`,
    async () => {
      // In Bash, a second Tab lists the candidates; in the other shells, it selects one.
      const listed = shell === "bash" ? "\t\t" : "";
      const lines = [
        "blixard kv get /q/04a:b=\t",
        "blixard kv get /q/03\\!\\!a\\!b\\ \t",
        "blixard kv get '/q/03!!a!b '\t",
        "blixard kv get /two/a\\ \t",
        `blixard kv get /two/a${listed}\\$\t`,
        "blixard vm create web --driver=pro\t",
      ];
      const keys = [[keyOf(4)], [keyOf(3)], [keyOf(3)], ["/two/a b"], ["/two/a$c"]];
      expect(await typed(shell, lines)).toEqual([
        ...keys.map((key) => ["kv", "get", ...key]),
        ["vm", "create", "web", "--driver=process"],
      ]);
    },
  );
});
