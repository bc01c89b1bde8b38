/** The order in which a worker links, excludes and unlinks the replica of a volume (row D5). */

import { beforeEach, expect, test } from "vitest";
import { replicaOf } from "../../../../../src/core/state-machine/state/query.ts";
import { mayFill, mayReopen } from "../../../../../src/core/worker/vms/replica.ts";
import { create, name, uuidFor } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

const db = name("db");
const uuid = uuidFor("db");
const found = { kind: "running", name: "db", generation: 1, pid: 1, launchedMs: 0, hasLink: true } as const;
const ofCopy = (lines: readonly string[]) => lines.filter((line) => /link|launch|volume-(?!made)/.test(line));
const copy = () => replicaOf(run.log.state, uuid)!;
let run: Scenario;
let started: readonly string[];

beforeEach(() => {
  run = new Scenario();
  run.deferred.add("link-copy").add("watch-link");
  started = run.ask(create("db", { node: "n1", diskMib: 8, driver: "qemu", replicas: 2 }));
});

test("the copy is excluded before the start, and reported only when it is linked", () => {
  expect(ofCopy(started)).toEqual(["submit volume-exclude", "launch", "link-copy"]);
  expect(started.indexOf("link-copy")).toBeGreaterThan(started.indexOf("submit vm-report running"));
  expect(run.succeed("link-copy")).toEqual(["trace SyncCopy", "submit volume-in-sync", "watch-link"]);
});

test("a broken link stays until the exclusion is committed, and for ever if it is refused", () => {
  run.succeed("link-copy");
  run.deferred.add("submit");
  expect(run.succeed("watch-link", "it hangs")).toEqual(["submit volume-exclude"]);
  expect(ofCopy(run.pass(60_000))).toEqual([]);
  expect(ofCopy(run.succeed("submit", { ok: false, index: 1, code: "CONFLICT", message: "other owner" }))).toEqual([]);
  run.deferred.delete("submit");
  expect(ofCopy(run.pass(500))).toEqual(["watch-link"]);
  expect(run.succeed("watch-link", "it hangs")).toEqual([
    "submit volume-exclude",
    "trace UnlinkCopy",
    "unlink-copy",
    "link-copy",
  ]);
});

test("failed attempts write no entry, and are repeated less and less often", () => {
  for (const pauseMs of [500, 1_000, 2_000]) {
    expect(ofCopy(run.fail("link-copy", "no room"))).toEqual(["trace UnlinkCopy", "unlink-copy"]);
    expect(ofCopy(run.pass(pauseMs - 1))).toEqual([]);
    expect(ofCopy(run.pass(1))).toEqual(["link-copy"]);
  }
});

test("the next daemon keeps a link that is in sync, and excludes one whose report may be under way", () => {
  expect(ofCopy(run.restart("db", found))).toEqual([
    "submit volume-exclude",
    "trace UnlinkCopy",
    "unlink-copy",
    "link-copy",
  ]);
  run.succeed("link-copy");
  expect(ofCopy(run.restart("db", found))).toEqual(["watch-link"]);
});

test("the next daemon ends a link that is not wanted any more", () => {
  run.succeed("link-copy");
  run.log.accept({ kind: "vm-set", name: db, settings: { replicas: 1 } });
  expect(ofCopy(run.restart("db", found))).toEqual(["submit volume-exclude", "trace UnlinkCopy", "unlink-copy"]);
});

test("the copy stays in sync when the process ends", () => {
  run.succeed("link-copy");
  run.fail("watch-link", "QEMU has ended");
  expect(ofCopy([...run.end("db", exited("crash")), ...run.pass(5_000)])).toEqual([]);
  expect(copy().state).toBe("in-sync");
});

test("after an orderly end the copy is not excluded, unless it cannot be linked", () => {
  run.succeed("link-copy");
  run.ask({ kind: "vm-stop", name: db, force: false });
  run.results.set("take-equal-mark", true);
  expect(ofCopy(run.ask({ kind: "vm-start", name: db }))).toEqual(["launch", "watch-link"]);
  expect(copy().state).toBe("in-sync");
  expect(ofCopy(run.succeed("watch-link", "it cannot be linked"))).toEqual([
    "submit volume-exclude",
    "trace UnlinkCopy",
    "unlink-copy",
    "link-copy",
  ]);
});

test("a late answer to an exclusion does not unlink a later process", () => {
  run.succeed("link-copy");
  run.deferred.add("submit");
  run.succeed("watch-link", "it hangs");
  const id = run.idOf("submit");
  run.deferred.delete("submit");
  run.end("db", exited("crash"));
  expect(ofCopy(run.ask({ kind: "vm-start", name: db }))).toEqual(["submit volume-exclude", "launch", "link-copy"]);
  expect(ofCopy(run.handle({ kind: "done", id, result: { ok: true, index: 1, value: {} } }))).toEqual([]);
});

test("only the owner may fill the copy, and only while it is excluded", () => {
  const asked = { uuid, owner: "n1", since: copy().sinceIndex };
  const may = (self: string, change: object = {}): boolean => mayFill(run.log.state, self, { ...asked, ...change });
  expect([may("n2"), may("n1"), may("n2", { owner: "n3" }), may("n2", { since: 1 })]).toEqual([
    true,
    false,
    false,
    false,
  ]);
  expect(mayReopen(run.log.state, "n2", asked)).toBe(false);
  run.succeed("link-copy");
  expect([may("n2"), mayReopen(run.log.state, "n2", asked)]).toEqual([false, true]);
  expect(mayReopen(run.log.state, "n2", { ...asked, owner: "n3" })).toBe(false);
});
