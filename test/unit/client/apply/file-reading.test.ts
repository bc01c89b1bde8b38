import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";

import { readClusterFile, type WantedItem } from "../../../../src/client/apply/cluster-file.ts";
import { serviceFlags } from "../../../../src/cli/commands/service/start.ts";
import VmCreate, { specOf, type VmFlags } from "../../../../src/cli/commands/vm/create.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-cluster-file-"));
afterAll(() => rmSync(scratch, { recursive: true }));
const path = join(scratch, "cluster.yaml");

function read(text: string | Buffer): Promise<readonly WantedItem[]> {
  writeFileSync(path, text);
  return readClusterFile(path, { vm: VmCreate.flags, service: serviceFlags });
}

const file = `# a shop
vms:
  web:
    cpus: 2
    memory: 1GiB
    disk: 10 GiB
    publish: [8080:80, udp:53:53]
    label:
      - app=web
    preempt: yes
    start: no
  db:
services:
  api:
    command: [serve, --port, 0080]
    restart: always
`;

test("settings are read as the flags of the commands read them", async () => {
  const [web, db, api] = await read(file);
  const request = specOf("web", web!.flags as unknown as VmFlags);
  expect(request).toMatchObject({ cpus: 2, memoryMib: 1_024, diskMib: 10_240, preempt: true, start: false });
  expect(request.publish).toMatchObject([{ port: 8_080, guestPort: 80 }, { protocol: "udp" }]);
  expect(request.labels).toEqual(["app=web"]);
  expect(db).toMatchObject({ kind: "vm", name: "db", flags: { cpus: 1 } });
  // The daemon knows what the image needs.
  expect(specOf("db", db!.flags as unknown as VmFlags).memoryMib).toBe(0);
  expect(api).toMatchObject({ kind: "service", command: ["serve", "--port", "0080"], flags: { restart: "always" } });
});

test("a file is read as Windows saves it", async () => {
  const expected = await read(file);
  expect(await read(Buffer.from(`\ufeff${file.replaceAll("\n", "\r\n")}`, "utf16le"))).toEqual(expected);
});

test("an empty file is a mistake, but the export of an empty cluster is not", async () => {
  for (const text of ["", "\n", "# later\n", "---\n"]) await expect(read(text)).rejects.toThrow("is empty");
  expect(await read("vms: {}\nservices: {}\n")).toEqual([]);
});

describe("a mistake is refused with its line", () => {
  test.for([
    [
      "a setting with a typing error",
      "vms:\n  web:\n    cpuss: 2\n",
      /line 3: cpuss is not a setting of vm web/,
      "cpus",
    ],
    ["an unknown section", "vm:\n  web:\n", /line 1: vm is not a section/, "vms"],
    ["a size without meaning", "vms:\n  web:\n    memory: lots\n", /line 3: "lots" is not a size/, "GiB"],
    ["tabs", "vms:\n\tweb:\n\t\tcpus: 2\n", /line 2: /, "not with tabs"],
    ["a name that is there twice", "vms:\n  web:\n  web:\n", /line 3: web is there twice in vms/, "Correct"],
    ["a list for one value", "vms:\n  web:\n    cpus: [1, 2]\n", /line 3: cpus has one value/, "Correct"],
    ["neither yes nor no", "vms:\n  web:\n    preempt: maybe\n", /line 3: preempt must be yes or no/, "Correct"],
    [
      "a service without a program",
      "services:\n  api:\n    cpus: 1\n",
      /line 2: service api needs a command/,
      "command",
    ],
    ["a command for a shell", "services:\n  api:\n    command: serve it\n", /list of words/, "[serve, it]"],
    ["a list instead of names", "vms:\n  - web\n", /line 2: vms must have names/, "Correct"],
  ] as const)("%s", async ([, text, message, next]) => {
    const error = await read(text).then(
      () => null,
      (thrown: unknown) => thrown,
    );
    expect(error).toMatchObject({ code: "INVALID_ARGUMENT", message: expect.stringMatching(message) });
    expect((error as { place: { next: string } }).place.next).toContain(next);
  });
});

describe("aliases", () => {
  test("stand for values, lists and settings, and own settings have precedence over merged ones", async () => {
    const items = await read(`x-small: &small {memory: &size 64, cpus: 2, label: &labels [app=shop]}
vms:
  a: *small
  b: {<<: *small, cpus: 3}
  c: {memory: *size, label: *labels}
`);
    const shop = { memory: 64, label: ["app=shop"] };
    expect(items.map(({ flags }) => flags)).toMatchObject([2, 3, 1].map((cpus) => ({ ...shop, cpus })));
  });

  test.each([
    ["vms:\n  a:\n    memory: *m\n", /line 3: the alias \*m has no complete anchor/],
    ["vms: &all\n  a: *all\n", /line 2: the alias \*all has no complete anchor/],
    ["x-m: &m 64\nvms:\n  a: {<<: *m}\n", /line 3: << must have settings/],
  ])("are refused with their line: %j", async (text, message) => {
    await expect(read(text)).rejects.toThrow(message);
  });

  test("are refused if they stand for billions of values", async () => {
    const levels = Array.from({ length: 12 }, (_, at) => `x-${at + 1}: &a${at + 1} [${`*a${at}, `.repeat(9)}]\n`);
    await expect(read(`x-0: &a0 lol\n${levels.join("")}`)).rejects.toThrow("stand for more than 1000000 values");
  });
});
