import { expect, test } from "vitest";
import { providerReference } from "../../../src/provider/reference.ts";
import { planOf } from "../../../src/provider/resource.ts";
import { pack, unknownValue, unpack, type Values } from "../../../src/provider/values.ts";
import { vmAttributes } from "../../../src/provider/vm-attributes.ts";
import { textOf } from "../../manual.ts";

const prior: Values = { name: "db", id: "uuid", worker: "n1", memory: "2GiB", disk: "1GiB", driver: "qemu" };
const plan = (config: Values) => planOf(vmAttributes, prior, { name: "db", memory: "2GiB", ...config });

test("another spelling, a default and a kept value are no change", async () => {
  const { planned, changed } = await plan({ memory: "2048" });
  expect(changed).toEqual([]);
  expect(pack(vmAttributes, planned)).toEqual(pack(vmAttributes, prior));
});

test("a change keeps the id, and leaves the worker open, which a failover may change during the apply", async () => {
  expect(await plan({ cpus: 2 })).toMatchObject({
    changed: ["cpus"],
    replacing: [],
    planned: { id: "uuid", worker: unknownValue, cpus: 2, disk: "1GiB" },
  });
});

test("a value that is not known yet is a change, also inside a list", async () => {
  const config = unpack(pack(vmAttributes, { name: "db", memory: "2GiB", label: ["a=b", unknownValue] }));
  expect(await plan(config!)).toMatchObject({ changed: ["label"], replacing: [] });
  expect(await plan({ driver: unknownValue })).toMatchObject({ changed: ["driver"], replacing: ["driver"] });
});

test("the reference of the provider is up to date; `npm run commands` writes it", () => {
  expect(textOf("docs/reference/provider.md")).toBe(providerReference());
});
