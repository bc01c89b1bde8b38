/** The file of `apply` at the size of its limits, and exports beyond them. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { clusterJson, clusterYaml } from "../../src/client/apply/workload-export.ts";
import { wantedWorkloads } from "../../src/client/apply/workloads.ts";
import { readItems, requestOf } from "../../src/cli/commands/apply.ts";

const directory = mkdtempSync(join(tmpdir(), "blixard-large-"));
afterAll(() => rmSync(directory, { recursive: true }));
const mib = 2 ** 20;

function read(content: string | Buffer) {
  writeFileSync(join(directory, "cluster.yaml"), content);
  return readItems(join(directory, "cluster.yaml"));
}

const named = <Value>(count: number, valueOf: (at: number) => Value): Record<string, Value> =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`a${at}`, valueOf(at)]));

// Without the limits, each of these takes minutes or overflows the stack.
test.for([
  ["15 MiB of settings", () => `vms:\n${"  a: b\n".repeat((15 * mib) / 7)}`, /more than 2,000,000 words/],
  ["15 MiB of empty lines", () => `vms:\n${"\n".repeat(15 * mib)}`, /more than 2,000,000 words/],
  [
    "200,000 projects",
    () =>
      `projects:\n${Object.keys(named(200_000, String))
        .map((name) => `  ${name}:\n`)
        .join("")}`,
    /more than 50,000 objects/,
  ],
  [
    "a list of 200,000 labels",
    () => `vms: {a: {label: [${"a=b,".repeat(200_000)}]}}`,
    /label has more than 2,000 values/,
  ],
  ["300,000 comments before a mistake", () => `vms:\n${"# c\n".repeat(300_000)}  a: b\n`, /line 300002: a must have/],
  ["a name of 10 MiB", () => `? ${"a".repeat(10 * mib)}\n`, /a… is not a section/],
] as const)("a file with %s is refused", async ([, text, message]) => {
  await expect(read(text())).rejects.toMatchObject({
    code: "INVALID_ARGUMENT",
    message: expect.stringMatching(message),
  });
});

test("a file in UTF-16 may have twice the size", async () => {
  const yaml = `# ${"a".repeat(13 * mib)}\nvms:\n  web: {}\n`;
  expect(await read(Buffer.from(`\ufeff${yaml}`, "utf16le"))).toHaveLength(1);
});

test("an export of more than 16 MiB is read, as YAML, as JSON, and as PowerShell saves it", async () => {
  const cluster = { vms: {}, services: named(600, () => ({ command: ["echo", "x".repeat(30_000)] })) };
  const yaml = clusterYaml(cluster, new Map(), "a comment");
  expect(yaml.length).toBeGreaterThan(16 * mib);
  const json = JSON.stringify(clusterJson(cluster), null, 2);
  for (const content of [yaml, json, Buffer.from(`\ufeff${yaml}`, "utf16le")])
    expect(await read(content)).toHaveLength(600);
  await expect(read(yaml.replace("x-limits: off", ""))).rejects.toThrow("more than 16 MiB");
});

test("so is one with more than 50,000 objects, and a small one has no such line", async () => {
  expect(await read(clusterYaml({ vms: {}, projects: named(50_001, () => ({})) } as never, new Map()))).toHaveLength(
    50_001,
  );
  const small = { vms: { db: { cpus: 1 } } };
  expect([clusterYaml(small, new Map()), clusterJson(small)]).toEqual(["vms:\n  db:\n    cpus: 1", small]);
});

test("a chain of 20,000 neighbours is put in order", async () => {
  const [item] = await read("vms: {a: {}}");
  const items = Object.values(
    named(20_000, (at) => ({
      ...item!,
      name: `a${at}`,
      flags: { ...item!.flags, label: [`n=${at}`], near: [`n=${at + 1}`] },
    })),
  );
  const ordered = await wantedWorkloads(null as never, items, requestOf);
  expect([ordered[0]?.name, ordered.at(-1)?.name]).toEqual(["a19999", "a0"]);
});
