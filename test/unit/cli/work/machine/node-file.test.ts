import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Parser } from "@oclif/core";
import { afterAll, afterEach, describe, expect, test, vi } from "vitest";

import { addressIn, withNodeFile } from "../../../../../src/cli/work/machine/node-file.ts";
import NodeStart from "../../../../../src/cli/commands/node/start.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-node-file-"));
const path = join(scratch, "node.yaml");
afterAll(() => rmSync(scratch, { recursive: true }));
afterEach(() => vi.unstubAllEnvs());

/** Returns the flags of a daemon with this file, and where they come from. */
async function read(text: string | Buffer, ...argv: string[]) {
  writeFileSync(path, text);
  const given = await withNodeFile([...argv, "--config", path], NodeStart.flags, NodeStart.baseFlags);
  const { flags } = await Parser.parse([...given.argv], { flags: NodeStart.flags, args: {}, strict: true });
  return { ...given, flags: flags as Readonly<Record<string, unknown>> };
}

const file = `# Node 1
id: n1
data-dir: data   # beside this file
listen: "[::1]:7100"
heartbeat: 40ms
open: yes
trace-budget: 2GiB
`;

test("settings are read as the flags are, and paths are relative to the file", async () => {
  const { flags, file: found } = await read(file);
  expect(found).toBe(path);
  expect(flags).toMatchObject({ id: "n1", listen: "[::1]:7100", heartbeat: 40, open: true, "trace-budget": 2_048 });
  expect(flags["data-dir"]).toBe(join(scratch, "data"));
});

test.for([
  ["a byte-order mark and CRLF", Buffer.from(`\ufeff${file.replaceAll("\n", "\r\n")}`)],
  ["UTF-16", Buffer.from(`\ufeff${file}`, "utf16le")],
  ["tabs after the colons", file.replaceAll(": ", ":\t")],
  ["no newline at the end", file.trimEnd()],
] as const)("a file with %s has the same meaning", async ([, text]) => {
  expect((await read(text)).flags).toEqual((await read(file)).flags);
});

test("a flag overrides the environment, and the environment overrides the file", async () => {
  const text = "id: n1\ndata-dir: d\nopen: yes\nisolate-guests: no\nheartbeat: 40ms\n";
  const variable = "BLIXARD_ISOLATE_GUESTS";
  vi.stubEnv(variable, "");
  const inFile = await read(text, "--id", "n2", "--no-open");
  expect(inFile.flags).toMatchObject({ id: "n2", open: false, heartbeat: 40, "isolate-guests": false });
  expect(inFile.sources).toMatchObject({
    id: "flag",
    open: "flag",
    heartbeat: "file",
    "isolate-guests": "file",
    verify: "default",
  });
  vi.stubEnv(variable, "1");
  const inEnvironment = await read(text);
  expect(inEnvironment.flags["isolate-guests"]).toBe(true);
  expect(inEnvironment.sources["isolate-guests"]).toBe("environment");
  expect((await read(text, "--no-isolate-guests")).flags["isolate-guests"]).toBe(false);
});

test("commands find the address of a daemon in its file", () => {
  const addresses = ["id: n1\nlisten: 192.0.2.1:7100\n", "id: n1\n"].map((text) => {
    writeFileSync(path, text);
    return addressIn(path);
  });
  expect([...addresses, addressIn(join(scratch, "none.yaml"))]).toEqual(["192.0.2.1:7100", null, null]);
  writeFileSync(path, "listen: 7100\n");
  expect(() => addressIn(path)).toThrow("is not an address");
});

describe("a mistake is refused with its line", () => {
  test.for([
    ["an unknown name", "id: n1\nlistn: x\n", /line 2: listn is not a setting/, "Did you mean listen?"],
    ["a flag that is no setting", "daemon: yes\n", /line 1: daemon is not a setting/, "There are: advertise"],
    ["capital letters", "ID: n1\n", /line 1: ID is not a setting/, "Did you mean id?"],
    ["no blank after a colon", "id:n1\nopen: yes\n", /line 1: /, "a blank after the colon"],
    ["a repeated name", "id: n1\n\nid: n2\n", /line 3: id is there twice/, "Correct"],
    ["a wrong type", "id: n1\nheartbeat: 50\n", /line 2: "50" is not a duration/, "50"],
    ["neither yes nor no", "open: 1\n", /line 1: open must be yes or no/, "Correct"],
    ["a missing value", "id: n1\nmetrics:\n", /line 2: a value is missing/, "Correct"],
    ["an address without quotes", "id: n1\nlisten: [::1]:7100\n", /line 2: /, "in quotes"],
    ["an equals sign", "id = n1\n", /line 1: the file must have settings as in `id: n1`/, "Correct"],
    ["tabs at the beginning", "\tid: n1\n", /line 1: /, "not with tabs"],
  ] as const)("%s", async ([, text, message, next]) => {
    const error = await read(text).then(
      () => null,
      (thrown: unknown) => thrown,
    );
    expect(error).toMatchObject({ code: "INVALID_CONFIG", message: expect.stringMatching(message) });
    expect((error as { place: { next: string } }).place.next).toContain(next);
  });
});
