import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { entryKinds } from "../../../../../src/base/entry.ts";
import { apply } from "../../../../../src/core/state-machine/apply.ts";
import { encodeEnvelope } from "../../../../../src/core/state-machine/envelope.ts";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { commandShapes, envelopeShapes } from "../../../../../src/core/state-machine/check-command.ts";
import {
  isCount,
  isShape,
  pathsOf,
  shape,
  shapeProblem,
  shapeWithout,
} from "../../../../../src/core/state-machine/model/check-value.ts";
import { lastLevel, levelOf, levels, newestLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { emptyState, stateFromRows, rowsOf, digest } from "../../../../../src/core/state-machine/state/state.ts";
import { Table } from "../../../../../src/core/state-machine/tables/table.ts";
import { isVmCommand } from "../../../../../src/core/member/traced.ts";
import { StateLog } from "../state-log.ts";

const raise = (level: number): Command => ({ kind: "cluster-level", level });

test("a cluster is raised one level at a time, up to the level of the program, and the command may be repeated", () => {
  const log = new StateLog(emptyState(), 2);
  expect(log.refuse(raise(2))).toContain("NOT_INITIALIZED");
  log.accept({ kind: "cluster-init", clusterId: "c" });
  expect(levelOf(log.state)).toBe(1);
  expect(log.refuse(raise(3))).toBe("CONFLICT the cluster is at level 1; the next one is 2, not 3");
  expect(log.accept(raise(1))).toEqual({ level: 1, changed: false });
  expect(log.accept(raise(2))).toEqual({ level: 2, changed: true });
  expect(log.accept(raise(2))).toEqual({ level: 2, changed: false });
  expect(log.refuse(raise(1))).toContain("CONFLICT");
  expect(levelOf(log.state)).toBe(2);
  expect(log.rows.get("mark level")?.value).toBe("2");
  expect(
    [...log.rows.values()].filter(({ table, value }) => table === "event" && value?.includes("level-raised")),
  ).toHaveLength(1);

  const restarted = stateFromRows(rowsOf(log.state));
  expect([levelOf(restarted), digest(restarted)]).toEqual([2, digest(log.state)]);
});

test("a node whose program does not support the level of an entry stops there, and says what to install", () => {
  const message =
    /^the log raises the cluster to level 2; this program supports levels up to 1; install the version of blixard that the other members run/;
  const log = new StateLog(emptyState(), 1);
  expect(() => log.run({ kind: "cluster-init", clusterId: "c", level: 2 })).toThrow(message);
  log.accept({ kind: "cluster-init", clusterId: "c", level: 1 });
  const before = digest(log.state);
  expect(() => log.run(raise(2))).toThrow(
    expect.objectContaining({ name: "UserError", code: "CONFLICT", message: expect.stringMatching(message) }),
  );
  expect([digest(log.state), levelOf(log.state)]).toEqual([before, 1]);
});

test("a cluster may begin at a later level", () => {
  const log = new StateLog(emptyState(), 2);
  log.accept({ kind: "cluster-init", clusterId: "c", level: 2 });
  expect(levelOf(log.state)).toBe(2);
});

test("without a given level the program supports the newest complete one", () => {
  const log = new StateLog();
  log.accept({ kind: "cluster-init", clusterId: "c", level: newestLevel });
  const payload = encodeEnvelope({ client: "c", sequence: 1, acknowledged: 1, command: raise(newestLevel + 1) });
  expect(() => apply(log.state, { index: 9, term: 1, timeMs: 0, payload })).toThrow(
    `supports levels up to ${newestLevel}`,
  );
});

test("every command, table and kind of entry has a level", () => {
  const has = (part: "commands" | "tables" | "entryKinds"): readonly string[] =>
    Object.values(levels)
      .flatMap((level) => level[part])
      .sort();
  expect(has("commands")).toEqual([...commandShapes.keys()].sort());
  const tables = Object.values(emptyState()).flatMap((table) => (table instanceof Table ? [table.name] : []));
  expect(has("tables")).toEqual([...tables, "session"].sort());
  expect(has("entryKinds")).toEqual([...entryKinds].sort());
});

test("every field of a command has a level: it is of the first release, or a later level adds it", () => {
  const path = new URL("../../../../conformance/levels/dafe35a-fields.json", import.meta.url);
  const first = JSON.parse(readFileSync(path, "utf8")) as Readonly<Record<string, string>>;
  const later = Object.values(levels).flatMap(({ fields }) => fields);
  const known = new Set([
    ...Object.entries(first).flatMap(([kind, fields]) => fields.split(" ").map((field) => `${kind}.${field}`)),
    ...later,
  ]);
  const present = [...commandShapes, ["envelope", envelopeShapes[lastLevel]!] as const]
    .flatMap(([kind, shape]) => pathsOf(shape).map((field) => `${kind}.${field}`))
    // The fields of a later command have its level, unless a level names them.
    .filter((field) => Object.hasOwn(first, field.split(".")[0]!) || later.includes(field));
  // A later field has the level of all that it contains.
  const isOwn = (field: string): boolean =>
    !field.endsWith(".kind") && !later.some((one) => field.startsWith(`${one}.`));
  expect(present.filter((field) => isOwn(field) || later.includes(field)).sort()).toEqual([...known].sort());
});

test("a field of a later level is refused as unknown before it, as by an older program", () => {
  const after = shape(
    { spec: isShape(shape({ cpus: isCount(1) }, { pool: isCount(1), size: isCount(1) })) },
    { owner: isCount(1) },
  );
  const before = shapeWithout(["spec.pool", "owner"], after);
  const given = { spec: { cpus: 1, size: 2, pool: 3 } };
  expect([shapeProblem(given, after), shapeProblem(given, before)]).toEqual([
    null,
    ["field-invalid", 'spec."pool"', "is unknown"],
  ]);
  expect([
    shapeProblem({ spec: { cpus: 1 }, owner: 1 }, after),
    shapeProblem({ spec: { cpus: 1 }, owner: 1 }, before),
  ]).toEqual([null, ["field-invalid", '"owner"', "is unknown"]]);
  expect(shapeProblem({ spec: { cpus: 1, size: 2 } }, before)).toBeNull();
});

test("rows of a level that the program does not know are refused", () => {
  const rows = [{ table: "mark", key: "level", value: "99" }];
  expect(() => stateFromRows(rows)).toThrow(/at level 99; this program knows/);
});

test("a trace shows the raise as a command without effect on VMs, which the specification accepts", () => {
  expect(isVmCommand(raise(2))).toBe(false);
  const log = new StateLog(emptyState(), 2);
  log.accept({ kind: "cluster-init", clusterId: "c" });
  const { vmChanges, leaseChanges, reservationChanges, offerChanges } = log.send({
    client: "c",
    sequence: 1,
    acknowledged: 1,
    command: raise(2),
  });
  expect([vmChanges, leaseChanges, reservationChanges, offerChanges].flat()).toEqual([]);
});
