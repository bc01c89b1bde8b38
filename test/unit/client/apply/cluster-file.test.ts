/** The sections of the file of `apply` besides VMs and services, and its references to secrets. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { resourceKinds } from "../../../../src/client/apply/resource-kinds.ts";
import { wantedWorkloads } from "../../../../src/client/apply/workloads.ts";
import { networkSettingsOf, networkWords } from "../../../../src/client/settings/network-flags.ts";
import { projectSettingsOf, projectWords } from "../../../../src/client/settings/project-flags.ts";
import { scheduleRequestOf, scheduleWords } from "../../../../src/client/settings/schedule-flags.ts";
import { readItems, requestOf } from "../../../../src/cli/commands/apply.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-apply-"));
afterAll(() => rmSync(scratch, { recursive: true }));
afterEach(() => vi.unstubAllEnvs());

function read(text: string) {
  writeFileSync(join(scratch, "cluster.yaml"), text);
  return readItems(join(scratch, "cluster.yaml"));
}

const wanted = async (text: string) => wantedWorkloads(null as never, await read(text), requestOf);

const times = { at: "02:00,14:30", zone: "Europe/Berlin", keep: "3,7d" };
const limits = { parallel: "2", bandwidth: "50MiB", test: "weekly" };
const pool = { bridge: "br0", vlan: 7, pool: "10.0.0.5-10.0.0.9", gateway: "10.0.0.1", dns: ["10.0.0.2", "10.0.0.3"] };

test.each([
  [
    "project",
    (flags: never) => projectWords(projectSettingsOf(flags)),
    [
      {
        cpus: 0,
        memory: "1GiB",
        disk: "0MiB",
        vms: 3,
        ports: "80,8000-8099",
        snapshots: "2GiB",
        pools: "default,fast",
      },
    ],
  ],
  [
    "network",
    (flags: never) => networkWords(networkSettingsOf(flags)),
    [{ range: "10.0.0.0/24", internal: true, encrypted: true, project: "shop" }, pool],
  ],
  [
    "schedule",
    (flags: never) => scheduleWords(scheduleRequestOf(flags).schedule as never),
    [
      { vms: "all", ...times, to: "/mnt/backups", local: true, encrypt: true, ...limits },
      { vms: "db,web", cluster: true, ...times, to: "s3://b1/site", endpoint: "https://s3.example.org", region: "eu" },
      { vms: "all", ...times, to: "s3://b1", endpoint: "https://s3.example.org", region: "eu", lock: "30d" },
      { project: "shop", ...times, to: "/mnt/shop" },
    ],
  ],
] as const)("every flag of a %s is written as it is read", async (kind, wordsOf, samples) => {
  expect(new Set(samples.flatMap((sample) => Object.keys(sample)))).toEqual(
    new Set(Object.keys(resourceKinds[kind].flags)),
  );
  for (const sample of samples) {
    const [item] = await read(JSON.stringify({ [`${kind}s`]: { one: sample } }));
    expect(wordsOf(item!.flags as never)).toEqual(sample);
  }
});

test.each([
  ["projects:\n  Shop:\n", /line 2: "Shop" is not the name of a project/],
  ["projects:\n  shop:\n    secrets: {}\n", /line 3: secrets is not a setting of project shop/],
  ["images:\n  a:\n    url: https://anna:hunter2@example.org/a\n", /line 3: .*user name or password/],
  ["images:\n  a:\n    sha256: 12\n", /line 3: /],
  ["schedules:\n  a:\n    at: 2am\n    to: backups\n", /line 4: the target is a relative path/],
  ["schedules:\n  a:\n    to: /mnt\n", /line 2: the setting at is missing$/],
  ["schedules:\n  a:\n    vms: all\n", /line 2: the setting at is missing; the setting to is missing$/],
  [
    "schedules:\n  a:\n    {at: 2am, to: /mnt, local: yes, endpoint: 'https://hunter2.example.org'}\n",
    /line 2: the settings endpoint and local cannot be combined$/,
  ],
  ["vms:\n  a:\n    secrets:\n      user-data: hunter2\n", /line 4: the secret user-data must say where its value is/],
  ["vms:\n  a:\n    secrets:\n      userdata: env:A\n", /line 4: userdata is not a secret of vm a/],
  ["vms:\n  a:\n    secrets:\n      user-data: file:.\n", /line 4: .* is not a regular file/],
  ["vms:\n  a:\n    user-data: x\n    secrets: {user-data: env:A}\n", /line 4: vm a has user-data twice/],
  ["services:\n  a:\n    command: x\n    env: [A=1]\n    secrets: {A: env:A}\n", /line 5: service a has A twice/],
  ["services:\n  a:\n    command: x\n    secrets: {A=hunter2: env:A}\n", /line 4: .* must have the name of a variable/],
])("%j is refused with its line, and without a secret", async (text, message) => {
  const error = await read(text).then(
    () => null,
    (thrown: unknown) => thrown as Error,
  );
  expect(error).toMatchObject({ code: "INVALID_ARGUMENT", message: expect.stringMatching(message) });
  expect(error?.message).not.toContain("hunter2");
});

test("secrets come from variables and from files beside the YAML file", async () => {
  vi.stubEnv("USER_DATA", "#!/bin/sh\necho hello\n");
  writeFileSync(join(scratch, "token"), "two\r\nlines\r\n");
  const [vm, service] = await wanted(
    "vms: {a: {secrets: {user-data: env:USER_DATA}}}\nservices: {b: {command: x, env: [A=1], secrets: {B: file:token}}}",
  );
  expect(vm?.request.cloudInit?.userData).toBe("#!/bin/sh\necho hello\n");
  expect(service?.request.run?.env).toEqual(["A=1", "B=two\nlines"]);
});

test("a workload comes after the one that it must be near, also in a chain and in a circle", async () => {
  const order = async (vms: object) => (await wanted(JSON.stringify({ vms }))).map(({ name }) => name).join("");
  const vm = (label: string, near?: string) => ({ label: `is=${label}`, ...(near && { near: `is=${near}` }) });
  expect(await order({ a: vm("a", "c"), b: vm("b"), c: vm("c", "d"), d: vm("d") })).toBe("dcab");
  expect(await order({ a: vm("x", "x"), b: vm("x", "x"), c: vm("c", "elsewhere") })).toBe("abc");
  expect(await order({ a: vm("a", "b"), b: vm("b", "a") })).toBe("ba");
});
