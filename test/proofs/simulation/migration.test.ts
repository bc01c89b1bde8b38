/**
 * Row W7 as a table: every phase of a migration with every fault, in the simulator. Each case must end in bounded
 * virtual time with exactly one running instance, or with an error that states the reason. No row may still contain the
 * move, no resources may stay reserved, and the traces must be accepted. `migrations.md` has the results;
 * `UPDATE_TABLE=1` writes it again.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { faults, livePhases, liveStanding, phases, standing, type Phase, type Stage } from "./migration-cases.ts";
import { isInTime, playMove, type MoveCase, type MoveOutcome } from "./migration-case.ts";
import { expectValidResult } from "./valid-result.ts";

const path = join(import.meta.dirname, "migrations.md");

interface Row {
  readonly kind: "stopped and started" | "with its memory";
  readonly phase: string;
  readonly fault: string;
  readonly play: () => MoveOutcome;
}

function faultIn(phase: Phase, fault: (stage: Stage, phase: Phase) => void): MoveCase {
  return {
    injectFault(stage) {
      const vm = stage.record();
      if (vm === undefined || !phase.begins(stage, vm)) return false;
      fault(stage, phase);
      return true;
    },
  };
}

/** Cases in which the leader is also the source or the target. */
const coordinators = ["source", "target"] as const;

function rowsOf(kind: Row["kind"], every: readonly Phase[], more: typeof standing): readonly Row[] {
  const live = kind === "with its memory";
  const first = "the target is full";
  return [
    ...every.flatMap((phase) => [
      ...Object.entries(faults)
        // The move is refused before it begins. This is the row "the target is full".
        .filter(([fault]) => phase.name !== "preparing" || fault !== "error")
        .map(([fault, strike]) => ({
          kind,
          phase: phase.name,
          fault,
          play: () => playMove({ live, ...faultIn(phase, strike) }),
        })),
      ...coordinators.map((role) => ({
        kind,
        phase: phase.name,
        fault: `coordinator crash (it is also the ${role})`,
        play: () => playMove({ live, ...faultIn(phase, faults["coordinator crash"]!), coordinator: role }),
      })),
    ]),
    ...Object.entries(more).map(([fault, wish]) => ({
      kind,
      phase: fault === first ? "preparing" : "all",
      fault: fault === first ? `error: ${fault}` : fault,
      play: () => playMove({ live, ...wish, injectFault: () => true }),
    })),
  ];
}

const rows: readonly Row[] = [
  ...rowsOf("stopped and started", phases, standing),
  ...rowsOf("with its memory", livePhases, liveStanding),
];
/** The outcomes of the rows that have been played, so that the test of the table need not play them again. */
const outcomes = new Map<Row, string>();

function describeOutcome(row: Row, { outcome, keptMemory }: ReturnType<Row["play"]>): string {
  if (row.kind === "stopped and started" || !outcome.startsWith("runs")) return outcome;
  return `${outcome}, ${keptMemory ? "with its memory" : "booted again"}`;
}

describe("a fault in a phase of a move", () => {
  for (const row of rows) {
    test(`${row.kind}: ${row.phase}: ${row.fault}`, async () => {
      const played = row.play();
      outcomes.set(row, describeOutcome(row, played));
      const { result, outcome, faultInjected, left, keptMemory } = played;
      await expectValidResult(result);
      expect(faultInjected, "the phase was reached").toBe(true);
      expect(outcome).toMatch(/^(runs at|stopped as requested|failed: .)/);
      expect(left).toEqual([]);
      expect(played).toSatisfy(isInTime, `it ended after ${played.tookMs} ms`);
      if (row.kind === "stopped and started") return;
      // A VM may lose its memory only together with its worker, or if a user asks for a restart.
      const mayBoot = result.stats.failovers > 0 || row.fault.startsWith("a user restarts");
      if (outcome.startsWith("runs")) expect(keptMemory || mayBoot, "the memory is unchanged").toBe(true);
    });
  }

  test("migrations.md has the actual results", () => {
    const text = tableText();
    process.stdout.write(text);
    if (process.env.UPDATE_TABLE === "1") writeFileSync(path, text);
    expect(text).toBe(readFileSync(path, "utf8"));
  });
});

function tableText(): string {
  const head = [
    "# Moves of a VM: the outcome of each fault in each phase",
    "",
    "`migration.test.ts` writes and checks this table.",
  ];
  const parts = (["stopped and started", "with its memory"] as const).flatMap((kind) => {
    const lines = rows
      .filter((row) => row.kind === kind)
      .map((row) => `| ${row.phase} | ${row.fault} | ${outcomes.get(row) ?? describeOutcome(row, row.play())} |`);
    return ["", `## ${kind}`, "", "| phase | fault | outcome |", "|---|---|---|", ...lines];
  });
  return `${[...head, ...parts].join("\n")}\n`;
}
