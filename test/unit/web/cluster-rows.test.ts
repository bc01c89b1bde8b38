/** What the pages about backups and maintenance say in states that are rare or large. */

import { expect, test } from "vitest";
import {
  readBackupView,
  readListBackupsResponse,
  readMaintenanceStatus,
  readNetworkFinding,
  readNetworkWorker,
  readPlannedMove,
} from "../../../src/transport/messages.generated.ts";
import { decode, type ReadMessage } from "../../../src/transport/wire.ts";
import { backupsData } from "../../../src/web/views/backup-rows.ts";
import { networkFindings, projectRow } from "../../../src/web/views/cluster-rows.ts";
import { roundData, roundPlan } from "../../../src/web/views/round-rows.ts";

const message = <T>(read: ReadMessage<T>, fields: Partial<T>): T => ({ ...decode(read, Buffer.alloc(0)), ...fields });

test("a failed backup is the first of many, and a page behind the last one shows the first", () => {
  const good = Array.from({ length: 150 }, (_, at) => message(readBackupView, { vm: `vm${at}`, state: "done" }));
  const failed = message(readBackupView, { vm: "zulu", state: "failed", problem: "failed", why: "it is full" });
  const listed = message(readListBackupsResponse, { backups: [...good, failed] });
  expect(backupsData(listed, 0).latest[0]).toMatchObject({ vm: "zulu", state: { tone: "bad", reason: "it is full" } });
  expect([100, 200].map((from) => backupsData(listed, from).latest.length)).toEqual([51, 100]);
});

test("a project is over a limit only if it uses more, also if the limit is 0", () => {
  const shareOf = (used: number, limit: number) =>
    projectRow({
      name: "p",
      version: "",
      id: "",
      createdMs: 0,
      ports: "",
      pools: "",
      snapshots: null,
      resources: [{ resource: "vms", isLimited: true, used, limit }],
    }).use.vms.share;
  expect([shareOf(0, 0), shareOf(1, 0), shareOf(1, 2), shareOf(3, 2)]).toEqual([1, 2, 0.5, 1.5]);
});

test("a network works in spite of a note, but not of a problem", () => {
  const workers = [message(readNetworkWorker, { name: "n1" })];
  const tonesWith = (kind: string) =>
    networkFindings({ workers, findings: [message(readNetworkFinding, { kind, text: "n1 x" })] }).map(
      ({ tone }) => tone,
    );
  expect([tonesWith("reduced-mtu"), tonesWith("blocked")]).toEqual([["good", "wait"], ["bad"]]);
});

test("a failed round says why, and which machine stays drained", () => {
  const machines = [
    { name: "n1", node: "n1", step: "done", isDrained: false },
    { name: "n2", node: "n2", step: "rebooting", isDrained: true },
    { name: "n3", node: "n3", step: "pending", isDrained: false },
  ];
  const round = roundData(message(readMaintenanceStatus, { state: "failed", reason: "n2 is not back", machines }));
  expect(round.state).toEqual({
    word: "The last round has failed: 1 of 3 machines done",
    tone: "bad",
    reason: "n2 is not back.",
  });
  expect(round.machines.map(({ state, isLeftDrained }) => [state.word, isLeftDrained])).toEqual([
    ["done", false],
    ["ended while rebooting", true],
    ["not begun", false],
  ]);
});

test("a long plan shows the VM that restarts", () => {
  const live = Array.from({ length: 30 }, () => message(readPlannedMove, { name: "other", action: "live" }));
  const moves = { moves: [...live, message(readPlannedMove, { name: "db", action: "restart", to: "n2" })], omitted: 5 };
  const plan = roundPlan({ turns: [], moves, problems: [], problemPhrases: [] });
  expect([plan.moves[0]?.state.word, plan.notes]).toEqual(["restarts on n2", ["The plan has 16 further moves."]]);
});
