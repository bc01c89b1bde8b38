import { expect, test } from "vitest";
import { providerReference } from "../../../../src/cli/provider/reference.ts";
import { planOf } from "../../../../src/cli/provider/resource.ts";
import { pack, unknownValue, unpack, type Values } from "../../../../src/cli/provider/values.ts";
import { vmAttributes } from "../../../../src/cli/provider/vm-attributes.ts";
import { textOf } from "../../../manual.ts";

const prior: Values = { name: "db", id: "uuid", worker: "n1", memory: "2GiB", disk: "1GiB", driver: "qemu" };
const plan = (config: Values) => planOf(vmAttributes, prior, { name: "db", memory: "2GiB", ...config });

test("another spelling, a default and a kept value are no change", async () => {
  const { planned, changed } = await plan({ memory: "2048" });
  expect(changed).toEqual([]);
  expect(pack(vmAttributes, planned)).toEqual(pack(vmAttributes, prior));
});

test("a change keeps the id and the worker, and leaves open what it can change", async () => {
  expect(await plan({ cpus: 2 })).toMatchObject({
    changed: ["cpus"],
    replacing: [],
    planned: { id: "uuid", worker: "n1", pending: unknownValue, cpus: 2, disk: "1GiB" },
  });
});

test.each<[string, Values, Values, boolean]>([
  ["a stop with a fixed address", { network: ["lan"] }, { network: ["lan"], start: false }, true],
  ["a new name on the user network", {}, { name: "www" }, true],
  ["a stop with DHCP on a bridge", { network: ["bridge=br0"] }, { network: ["bridge=br0"], start: false }, false],
  ["a stop of a guest that has reported more", { addresses: ["10.0.2.15", "fec0::1"] }, { start: false }, false],
  ["another network while it runs", {}, { network: ["lan"] }, true],
  ["another network with a stop", {}, { network: ["lan"], start: false }, false],
  ["a restart with a pending network", { pending: ["network"] }, { name: "www" }, false],
  ["another network while it is stopped", { start: false, state: "stopped" }, { start: false, offline: true }, false],
])("whether the addresses stay known: %s", async (_, had, config, stay) => {
  const state = { name: "db", state: "running", addresses: ["10.0.2.15"], pending: [], ...had };
  const { planned } = await planOf(vmAttributes, state, { name: "db", ...config });
  expect(planned["addresses"]).toEqual(stay ? state.addresses : unknownValue);
});

test("a value that is not known yet is a change, also inside a list", async () => {
  const config = unpack(pack(vmAttributes, { name: "db", memory: "2GiB", label: ["a=b", unknownValue] }));
  expect(await plan(config!)).toMatchObject({ changed: ["label"], replacing: [] });
  expect(await plan({ driver: unknownValue })).toMatchObject({ changed: ["driver"], replacing: ["driver"] });
});

test("the reference of the provider is up to date; `npm run commands` writes it", () => {
  expect(textOf("docs/reference/provider.md")).toBe(providerReference());
});
