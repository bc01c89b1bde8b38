/** Runs docs/how-to/one-machine.md and the clients of docs/reference/api.md exactly as they are printed. */

import { spawnSync } from "node:child_process";
import { chmodSync, copyFileSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect } from "vitest";
import { blocksIn, commandsIn, root } from "../../manual.ts";
import { freeAddress } from "../support/free-port.ts";
import { programFile } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";

const run = useRun();
const hasQemu = missingForQemu() === null;
const environment = {
  PATH: `${run.directory}/bin:${process.env["PATH"]}`,
  HOME: run.directory,
  NO_COLOR: "1",
  BLIXARD_ADDR: "",
};

/** Runs a command in a shell and returns its stdout. If it fails, the error contains its complete output. */
function type(command: string): string {
  const { status, stdout, stderr } = spawnSync("bash", ["-ec", command], {
    cwd: run.directory,
    env: environment,
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`${command} ended with ${status}\n${stderr}\n${stdout}`);
  return stdout;
}

/** Removes numbers, ids and sizes from a line of output. */
const formOf = (line: string): string =>
  line
    .replaceAll(/[\w.-]*\d[\w.-]*/g, "0")
    .replaceAll(/\b[GM]iB/g, "B")
    .replaceAll(/\s+/g, " ")
    .trim();

/** Finds three consecutive free ports. Returns their common prefix: 127.0.0.1:710 for 7101 to 7103. */
async function freeBeginning(): Promise<string> {
  for (;;) {
    const beginning = (await freeAddress()).slice(0, -1);
    const ports = [1, 2, 3].map((last) => Number(`${beginning.split(":")[1]}${last}`));
    const isTaken =
      spawnSync("bash", ["-c", ports.map((port) => `(: </dev/tcp/127.0.0.1/${port}) 2>/dev/null`).join(" || ")])
        .status === 0;
    if (!isTaken) return beginning;
  }
}

const tour = blocksIn("docs/how-to/one-machine.md", "console")
  .flatMap(commandsIn)
  .filter(({ line }) => /blixard|^export/.test(line));
const [stop] = tour.splice(-1);

beforeAll(async () => {
  mkdirSync(join(run.directory, "bin"));
  writeFileSync(join(run.directory, "bin/blixard"), `#!/bin/sh\nexec '${programFile}' "$@"\n`);
  chmodSync(join(run.directory, "bin/blixard"), 0o755);
  environment.BLIXARD_ADDR = `${await freeBeginning()}1`;
});

/**
 * Returns the line with the ports of this run. Commands for several nodes run in parallel where the order does not
 * matter, to save time.
 */
function here(line: string): string {
  const atOnce = line.includes("cluster join") ? line : line.replace(/; done$/, " & done; wait");
  return atOnce.replaceAll("127.0.0.1:710", environment.BLIXARD_ADDR.slice(0, -1));
}

const step = story("the cluster on one machine and the clients work as they are printed");

step("the commands work and print what the page shows", () => {
  expect(stop?.line).toContain("blixard node stop");
  for (const { line, output } of tour) {
    // A process replaces the microVM, because QEMU may be missing and its guest takes seconds to boot.
    const printed = type(here(line).replace(/vm create \w+/, "$& --driver process"));
    const forms = printed.split("\n").map(formOf);
    // Not a skip: the worker lists its drivers, and each line is compared on every machine.
    for (const shown of output) expect(forms, line).toContain(formOf(hasQemu ? shown : shown.replace(/, qemu$/, "")));
  }
});

function checkClient(language: string, file: string, command: string, change = (source: string) => source): void {
  const source = change(blocksIn("docs/reference/api.md", language)[0] ?? "");
  writeFileSync(join(run.directory, file), source);
  const printed = type(command).trim();
  expect(blocksIn("docs/reference/api.md", "text").map((block) => block.trim())).toContain(printed);
}

step("the client in TypeScript works", () => {
  copyFileSync(join(root, "src/transport/blixard.proto"), join(run.directory, "blixard.proto"));
  symlinkSync(join(root, "node_modules"), join(run.directory, "node_modules"));
  writeFileSync(join(run.directory, "package.json"), '{ "type": "module" }');
  type("blixard kv delete /config/colour");
  checkClient("ts", "client.ts", "node --import tsx client.ts");
});

/** The manual generates these modules with `grpc_tools`; here `protoc` of Debian does it. */
const generate =
  "protoc -I. --python_out=. --grpc_python_out=. --plugin=protoc-gen-grpc_python=$(command -v grpc_python_plugin) blixard.proto";
const missing =
  spawnSync("sh", ["-c", "command -v protoc grpc_python_plugin && /usr/bin/python3 -c 'import grpc, google.protobuf'"])
    .status !== 0;

step.skipIf(missing)(
  `the client in Python works${missing ? ": skipped, protoc or the Python modules of gRPC are missing" : ""}`,
  () => {
    type(generate);
    const run = "/usr/bin/python3 client.py";
    checkClient("python", "client.py", run);
    type('blixard login $BLIXARD_ADDR --token "$(blixard user add anna --role operator)" --context prod');
    const [, byTls = ""] = blocksIn("docs/reference/api.md", "python");
    checkClient("python", "client.py", run, (source) => source.replace(/^with grpc.insecure_channel.*\n/m, byTls));
  },
);

step("the nodes stop as the page shows", () => {
  type(here(stop!.line));
});
