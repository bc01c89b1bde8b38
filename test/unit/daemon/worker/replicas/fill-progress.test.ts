/** What `vm status` and `--wait` show about the fill of a replica that has not succeeded. */

import { describe, expect, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import { copyKey } from "../../../../../src/core/state-machine/model/disks/volume-record.ts";
import { CopyLinks } from "../../../../../src/daemon/worker/replicas/copy-links.ts";
import { QmpError } from "../../../../../src/drivers/qemu/qmp-commands.ts";

const diskFull = new UserError("FAILED", "the disk is full");
const asked = { uuid: "u", to: "n2", since: 7 };

describe.each(["link-copy", "fill-successor"] as const)("%s", (kind) => {
  /** Lets the fill end with `error`. The copy that is filled has the row `row`. */
  async function afterFill(error: Error, signal = new AbortController().signal) {
    const row = { node: "n2", sinceIndex: 7, isSuccessor: kind === "fill-successor" };
    const copies = new Map([[copyKey("u", "n2"), row]]);
    const state = {
      replicaHolders: new Map(row.isSuccessor ? [] : [["u", "n2"]]),
      copyHolders: new Map([["u", ["n2"]]]),
      copies,
      workers: new Map([["n2", { name: "n2" }]]),
    };
    const link = { name: () => Promise.resolve("l"), successor: { end: () => Promise.resolve() } };
    const options = {
      state: () => state,
      dialNode: () => ({ close: () => undefined }),
      pacer: { resync: (_to: string, work: () => Promise<void>) => work() },
    };
    const vms = { handleOf: () => ({ link }), disks: { requireIntact: () => Promise.reject(error) } };
    const links = new CopyLinks(options as never, vms as never, () => undefined);
    const fill =
      kind === "link-copy" ? links.perform({ kind, ...asked }, signal) : links.swap({ kind, ...asked }, signal);
    await expect(fill).rejects.toBe(error);
    return { shown: () => links.doingFor("u"), row, copies };
  }

  test("a failure is shown until its copy is removed", async () => {
    const { shown, copies } = await afterFill(diskFull);
    expect(shown()).toMatch(/replica on n2 cannot be filled: the disk is full/);
    copies.clear();
    expect(shown()).toBe("");
  });

  test("a failure is not shown for a later copy", async () => {
    const { shown, row } = await afterFill(diskFull);
    row.sinceIndex = 8;
    expect(shown()).toBe("");
  });

  test("the end of the VM is no failure", async () => {
    const { shown } = await afterFill(new QmpError("query-jobs", { kind: "ended", text: "its process is gone" }));
    expect(shown()).toBe("");
  });

  test("a cancelled fill is no failure", async () => {
    const { shown } = await afterFill(diskFull, AbortSignal.abort());
    expect(shown()).toBe("");
  });
});
