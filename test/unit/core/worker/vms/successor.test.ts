/** The order in which a worker moves a replica that is in sync (row D5). */

import { beforeEach, expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { successorLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { copyInSync, successorOf } from "../../../../../src/core/state-machine/state/query.ts";
import { replaceAfterMs } from "../../../../../src/core/worker/vms/replica.ts";
import { create, name, uuidFor, worker } from "../../state-machine/state-log.ts";
import { Scenario } from "./scenario.ts";

const db = name("db");
const uuid = uuidFor("db");
const drain: Command = { kind: "worker-admin", node: "n2", admin: "draining" };
const register = (node: string, cpus: number): Command => worker(node, { drivers: ["qemu"], cpus });
const ofCopy = (lines: readonly string[]) =>
  lines.filter((line) => /link|launch|successor|fill|volume-(?!made)/.test(line) && !line.startsWith("warn"));
const inSyncOn = () => copyInSync(run.log.state, { uuid })?.node;
let run: Scenario;

function begin(level: number): void {
  run = new Scenario("n1", level);
  run.deferred.add("watch-link").add("fill-successor").add("complete-successor");
  run.ask(create("db", { node: "n1", diskMib: 8, driver: "qemu", replicas: 2 }));
  run.ask(register("n3", 8));
}

beforeEach(() => begin(successorLevel));

/** Returns what the worker does when the successor lacks only the last changes. */
const endFill = (): readonly string[] => ofCopy([...run.succeed("fill-successor"), ...run.pass(0)]);

test.each<[string, readonly Command[]]>([
  ["is drained", [drain]],
  ["could not start the VM", [register("n2", 1), { kind: "vm-set", name: db, cpus: 2 }]],
])("a replica whose worker %s keeps its link until the swap is committed", (_, commands) => {
  expect(ofCopy(commands.flatMap((command) => run.ask(command)))).toEqual(["submit volume-place", "fill-successor"]);
  expect([endFill(), inSyncOn()]).toEqual([["complete-successor"], "n2"]);
  expect(ofCopy(run.succeed("complete-successor"))).toEqual(["submit volume-swap", "swap-link", "watch-link"]);
  expect([inSyncOn(), ofCopy(run.pass(60_000))]).toEqual(["n3", []]);
});

test("below that level, the replica is excluded first", () => {
  begin(successorLevel - 1);
  expect(ofCopy(run.ask(drain)).slice(0, 4)).toEqual([
    "submit volume-exclude",
    "trace UnlinkCopy",
    "unlink-copy",
    "submit volume-place",
  ]);
});

test("after a swap without an answer, the guest is held until a withdrawal is committed", () => {
  run.ask(drain);
  endFill();
  run.deferred.add("submit");
  run.succeed("complete-successor");
  expect(ofCopy(run.fail("submit", "no leader"))).toEqual(["submit volume-withdraw"]);
  expect(ofCopy(run.fail("submit", "no leader"))).toEqual([]);
  run.deferred.delete("submit");
  expect(ofCopy(run.pass(500))).toEqual(["submit volume-withdraw", "keep-link", "watch-link"]);
  expect(inSyncOn()).toBe("n2");
});

test("a target without space writes no entry, and is replaced after ten minutes", () => {
  run.ask(drain);
  run.ask(register("n4", 8));
  for (let ms = 0; ms < replaceAfterMs - 30_000; ms += 30_000) {
    run.fail("fill-successor", "no free space");
    expect(ofCopy(run.pass(30_000))).toEqual(["fill-successor"]);
  }
  run.fail("fill-successor", "no free space");
  expect(ofCopy(run.pass(30_000))).toEqual(["submit volume-place", "fill-successor"]);
  expect([inSyncOn(), successorOf(run.log.state, uuid)?.node]).toEqual(["n2", "n4"]);
});

test("a start withdraws the successor before its guest can write", () => {
  run.ask({ kind: "vm-stop", name: db, force: false });
  run.deferred.add("fill-copy");
  run.results.set("take-equal-mark", true);
  expect(ofCopy([...run.ask(drain), ...run.pass(0)])).toEqual(["submit volume-place", "fill-copy"]);
  expect(ofCopy(run.ask({ kind: "vm-start", name: db })).slice(0, 2)).toEqual(["submit volume-withdraw", "launch"]);
  expect(inSyncOn()).toBe("n2");
});

test("the worker of a successor fetches the image before the swap", () => {
  run = new Scenario("n3", successorLevel);
  const blob = { sha256: "1".repeat(64), bytes: 10 };
  const image = { name: name("app"), digest: "a".repeat(64) };
  const owner = { name: db, uuid, node: "n1" };
  run.deferred.add("keep-image");
  run.ask({ kind: "image-add", ...image, manifest: { kernel: blob, initrd: blob }, node: "n1" });
  run.ask(create("db", { node: "n1", diskMib: 8, driver: "qemu", replicas: 2, image: image.name }));
  const since = run.log.index;
  run.ask(register("n3", 8));
  expect(run.ask({ kind: "volume-in-sync", ...owner, since })).toEqual([]);
  expect(run.ask({ kind: "volume-place", ...owner, since })).toEqual(["keep-image"]);
});
