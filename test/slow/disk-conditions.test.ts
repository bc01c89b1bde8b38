/** Without any of these conditions of `spec/Disks.tla`, a trace that loses data would be accepted. `MCDisks` finds it. */

import { expect, test } from "vitest";
import { exploreInstance } from "../proofs/models/seeded-raft.ts";

const invariants = [
  "NoStaleStart",
  "InSyncMeansAll",
  "NeverDeleteLast",
  "InSyncHasFlushed",
  "NothingReturns",
  "OneWriter",
];

test.each([
  ["a guest runs after its disk was copied", " /\\ ~Has(filled, MoveKey(uuid, Latest(uuid).target))", ""],
  ["a guest starts by an old view", "Latest(uuid).home = i /\\ ~Has", "~Has"],
  ["a disk leaves a guest that runs", "=> ~HasGuest(s.before.home, s.uuid)", "=> TRUE"],
  ["the report of a copy names an entry before the history", "isKnown \\/ began > 0 =>", "isKnown =>"],
  ["the copy of a move that has ended counts", "IF MoveLasts(i, uuid) THEN Put", "IF TRUE THEN Put"],
  ["a copy is filled from a disk that does not exist", ' /\\ disk.state # "absent" /\\ \\E c', " /\\ \\E c"],
  ["a start keeps the copy of a killed guest", "since # 0 => MayBeEqual(i, uuid)", "TRUE"],
  ["a target deletes the copy that has arrived", " /\\ ~IsNeeded(i, Latest(uuid))", ""],
  ["a copy counts that its target has deleted", "SetFilled(Without(filled, MoveKey(uuid, i)))", "UNCHANGED fileVars"],
])("%s", { timeout: 900_000 }, (_what, from, to) => {
  const { violation } = exploreInstance("MCDisks", { file: "Disks", from, to });
  expect(invariants).toContain(violation !== undefined && "name" in violation ? violation.name : violation?.kind);
});
