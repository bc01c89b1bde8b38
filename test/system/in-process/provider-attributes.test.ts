/**
 * A plan says what the apply will do (row O12). Each attribute in the schema of the provider changes in turn, in each
 * spelling: nothing else becomes unknown, the cluster gets what the plan has shown, and the next plan is empty.
 */

import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { Values } from "../../../src/cli/provider/values.ts";
import { overlayObstacle } from "../../../src/drivers/network/overlay-support.ts";
import { bootDisk, bootIso } from "../support/boot-disk.ts";
import { ImageServer } from "../support/image-server.ts";
import { kernelOf } from "../support/kernel-file.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { baseDisk, resourceSamples, type Sample } from "./attribute-samples.ts";
import { type ManagedResource, type ProviderStage, settableAttributes, startProvider } from "./provider-client.ts";

const attributes = settableAttributes();
const reason = missingForQemu("qemu-img", "swtpm") ?? (await overlayObstacle());
let stage: ProviderStage;
let server: ImageServer;

test("each attribute in the schema has a sample in attribute-samples.ts", () => {
  for (const [type, names] of Object.entries(attributes))
    expect(Object.keys(resourceSamples[type]?.samples ?? {}).sort(), type).toEqual(names.toSorted());
});

function resolved<Given>(given: Given): Given {
  return JSON.parse(
    JSON.stringify(given)
      .replaceAll("$ROOT", stage.root)
      .replaceAll("$SERVER", server.url(""))
      .replaceAll("$PORT", String(server.port)),
  );
}

/** Applies a configuration, and checks what holds for every change. Returns the plan. */
async function converge(resource: ManagedResource, config: Values, mayBeUnknown: readonly string[] | "all") {
  const title = JSON.stringify(config);
  const plan = await resource.apply(config);
  if (mayBeUnknown !== "all") {
    const others = plan.unknown.filter((name) => !mayBeUnknown.includes(name));
    expect({ replacing: plan.replacing, unknown: others }, title).toEqual({ replacing: [], unknown: [] });
  }
  const applied = resource.state;
  const next = await resource.plan(config);
  expect(resource.state, `the cluster after ${title}`).toEqual(applied);
  expect(next.planned, `the plan after ${title}`).toEqual(applied);
  return plan;
}

/** Makes the change of a sample in each spelling, and undoes it if that is possible. Returns the plan of the change. */
async function play(resource: ManagedResource, base: Values, name: string, sample: Sample) {
  const { to, alike = [], usual = [], beside, unknown = [], replaces, isUnread, isFinal } = resolved(sample);
  const before = { ...resolved(base), ...beside };
  const withValue = (value: Values[string] = null): Values => ({ ...before, [name]: value });
  const expectStored = async (config: Values, value: Values[string] = null): Promise<void> => {
    if (isUnread !== true)
      expect((await resource.imported(String(config["name"] ?? config["key"])))?.[name]).toEqual(value);
  };
  await converge(resource, before, "all");
  const original = (await resource.imported(String(before["name"] ?? before["key"])))?.[name];
  // Without the attribute, an object may have its default in another form.
  for (const value of usual) await converge(resource, withValue(value), unknown);

  const plan = await converge(resource, withValue(to[0]), replaces ? "all" : unknown);
  expect(plan.replacing).toEqual(replaces ? [name] : []);
  await expectStored(withValue(to[0]), to[0]);
  const pending = resource.state?.["pending"];
  for (const value of to.slice(1))
    expect((await resource.plan(withValue(value))).planned, JSON.stringify(value)).toEqual(resource.state);
  for (const value of alike) await converge(resource, withValue(value), unknown);

  if (isFinal !== true) {
    await converge(resource, before, replaces ? "all" : unknown);
    await expectStored(before, original);
  }
  return { ...plan, pending };
}

/** Gives the tests of a group a cluster with the objects and files that the samples name. */
function useStage(workers: number): void {
  beforeAll(async () => {
    stage = await startProvider(workers);
    server = await ImageServer.start(join(stage.root, "server"));
    await server.publish("/base.raw", baseDisk);
    const files = {
      "base.raw": baseDisk,
      "other.raw": bootDisk("other login: "),
      "drivers.iso": bootIso("drivers"),
      kernel: kernelOf(Buffer.alloc(4_096)),
      initrd: "070701 one",
      initrd2: "070701 two",
      SHA256SUMS: `${createHash("sha256").update(baseDisk).digest("hex")}  base.raw\n`,
    };
    for (const [name, content] of Object.entries(files)) writeFileSync(join(stage.root, name), content);
    for (const file of ["base.raw", "other.raw", "drivers.iso"])
      await stage.cli(`image import ${stage.root}/${file} --name ${file.split(".")[0]}`);
    await stage.cli("project create shop");
    await stage.cli("network create lan");
    mkdirSync(join(stage.root, "fast"));
    if (workers === 1) await stage.cli(`pool add fast ${stage.root}/fast --size 1GiB`);
  });

  afterAll(async () => {
    server.close();
    await stage.stop();
  });
}

describe.skipIf(reason !== null).each([0, 1, 2])("with %i workers, a change of", (workers) => {
  useStage(workers);
  const cases = Object.entries(resourceSamples).flatMap(([type, { base, samples }]) =>
    Object.entries(samples).map(([name, sample]) => [type, name, base, sample] as const),
  );

  test.each(cases.filter(([, , , sample]) => (sample.workers ?? 1) === workers))(
    "%s.%s",
    async (type, name, base, sample) => {
      const resource = stage.resource(type);
      onTestFinished(() => resource.destroy());
      await play(resource, base, name, sample);
    },
  );
});

describe.skipIf(reason !== null)("the plan for a running VM", () => {
  useStage(1);

  test("says whether each change waits for the next start, or never reaches the guest", async () => {
    const { base, samples } = resourceSamples["blixard_vm"]!;
    const ofFirstBoot = ["hostname", "ssh_key", "password", "user_data", "meta_data", "network_config"];
    const resource = stage.resource("blixard_vm");
    let running: Values = { ...base, name: "running", start: true };
    for (const [name, sample] of Object.entries(samples).filter(([, { needsOwnVm }]) => needsOwnVm !== true)) {
      // Only the worker knows whether its QEMU may open a port.
      const mayWait = sample.waits === true || name.startsWith("health") || name === "publish";
      const once = {
        ...sample,
        to: sample.to.slice(0, 1),
        alike: [],
        usual: [],
        unknown: mayWait ? ["pending"] : [],
      };
      const had = (resource.state?.["pending"] ?? []) as readonly string[];
      const { warnings, pending } = await play(resource, running, name, once);
      expect({
        name,
        waits: (pending as readonly string[]).length > had.length,
        saysWaits: warnings.includes(`gets the new ${name} at its next start`),
        saysNever: warnings.includes(`the change of ${name} does not reach the guest`),
      }).toEqual({
        name,
        waits: sample.waits === true,
        saysWaits: sample.waits === true,
        saysNever: ofFirstBoot.includes(name),
      });
      if (sample.isFinal === true) running = { ...running, [name]: sample.to[0] ?? null };
    }
  });
});
