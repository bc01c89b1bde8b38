import { expect, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import type { ServiceHandlers } from "../../../../../src/transport/service.ts";
import { handlersOf, startServer } from "../../../transport/loopback.ts";
import { blixard } from "../../captured.ts";

/** A daemon with these VMs. `deleted` collects the names that it is asked to delete. */
async function daemonWith(...names: readonly string[]) {
  const deleted: string[] = [];
  const vm: Partial<ServiceHandlers["vm"]> = {
    async get({ name }) {
      if (names.includes(name)) return { vm: { name } };
      throw new UserError("NOT_FOUND", `there is no VM ${name}`);
    },
    async delete({ name }) {
      deleted.push(name);
      return { index: 5, vm: { name, observed: "running", desired: "deleted", ownerName: "n1" } };
    },
  };
  const cluster: Partial<ServiceHandlers["cluster"]> = { nodeStatus: async () => ({}) };
  const { address } = await startServer(handlersOf({ vm, cluster }));
  return { address, deleted };
}

test("vm delete accepts several names, and deletes each once", async () => {
  const { address, deleted } = await daemonWith("web", "db");
  const { exit, stdout } = await blixard("vm", "delete", "web", "db", "web", "--yes", "--addr", address);
  expect([exit, stdout, deleted]).toEqual([
    0,
    "VM web will be deleted on n1\nVM db will be deleted on n1\n",
    ["web", "db"],
  ]);
  const { stdout: json } = await blixard("vm", "delete", "web", "db", "--yes", "--json", "--addr", address);
  expect(JSON.parse(json)).toMatchObject({ removed: [{ name: "web" }, { name: "db" }] });
  expect(JSON.parse((await blixard("vm", "delete", "web", "--yes", "--json", "--addr", address)).stdout)).toMatchObject(
    { name: "web", index: 5 },
  );
});

test("vm delete removes nothing if one of several names is wrong", async () => {
  const { address, deleted } = await daemonWith("web");
  expect(await blixard("vm", "delete", "web", "dbb", "--yes", "--addr", address)).toMatchObject({
    exit: 3,
    stderr: expect.stringContaining("there is no VM dbb"),
  });
  expect((await blixard("vm", "delete", "web", "Db", "--yes", "--addr", address)).exit).toBe(2);
  expect(deleted).toEqual([]);
});
