/** The texts here are those of released daemons. Histories and exports keep them, so never change one. */

import { expect, test } from "vitest";
import { anotherVm } from "../../../../../src/base/workload-name.ts";
import { epochBegunBy } from "../../../../../src/monitoring/event-log/notes.ts";
import type { ShownEvent } from "../../../../../src/core/state-machine/state/events.ts";
import {
  causeIn,
  hideWorkloads,
  matchText,
  rightsIn,
  withoutConsoleLine,
  withoutLogsAdvice,
  requestIn,
} from "../../../../../src/core/state-machine/texts/former-texts.ts";
import { inOwnWords, received, says } from "../../../../../src/core/state-machine/texts/phrase-match.ts";
import { phrase, phrasedError, textOf, type WordingName } from "../../../../../src/core/state-machine/texts/wording.ts";
import { fromStatus, toStatus } from "../../../../../src/transport/status.ts";
import { withFirstBootNote } from "../../../../../src/core/state-machine/texts/first-boot-note.ts";

test.each<[WordingName, string, ...string[]]>([
  ["vm-placed", "placed by bin-pack, wanted running", "bin-pack", "running"],
  ["vm-moved", "from worker n1 (id-1)", "id-1", "n1"],
  ["vm-moved", "from id-1", "id-1", ""],
  ["backup-locked", "until 2026-03-02T07:30:00.000Z", "2026-03-02T07:30:00.000Z"],
  ["backup-of", "schedule away: until a: b", "away", "until a: b"],
  ["vm-renamed", "former name service/web", "service/web"],
  ["vm-end", "crash, code -1, signal SIGSEGV, no disk, no luck", "crash", "-1", "SIGSEGV", "no disk, no luck"],
  ["vm-end", "host-stop", "host-stop", "", "", ""],
  ["trace-violation", "line 7 of its trace: a: b", "7", "a: b"],
  ["is-owner", "is where it is now"],
  ["joiner-unreachable", "n1 cannot connect to the joining node: refused", "n1", "refused"],
  ["round-member-silent", "n2 does not answer: timeout; start it, or leave it out with --only", "n2", "timeout"],
  ["round-move-blocked", "VM a is paused; stop it, or choose --if-not-live shutdown", "VM a is paused", ""],
  ["vm-not-live-movable", "VM a has a disk; without --live it is stopped and started again", "a", "has a disk"],
  [
    "guest-not-continued",
    "VM a cannot move with its memory: worker n2 has QEMU 7; move it without --live, which restarts it",
    "a",
    "n2",
    "has QEMU 7",
  ],
])("the values of %s are read from: %s", (name, text, ...values) => {
  expect(matchText(text, name)).toEqual([text, ...values]);
  expect(matchText("some other words", name)).toBeUndefined();
});

test("causes and rights are read from stored events", () => {
  const texts = ["for a migration", "to make room for another workload", "after its migration", "after its pause"];
  expect(texts.map(causeIn)).toEqual(["migration", "preemption", "arrival", "resumption"]);
  const viewer = { role: "viewer", projects: ["a", "b"] };
  expect(rightsIn("admin; formerly viewer of a, b")).toEqual({
    rights: { role: "admin", projects: [] },
    former: viewer,
  });
  expect(rightsIn("formerly viewer of a, b")).toEqual({ former: viewer });
  expect(rightsIn("viewer of a, b")).toEqual({ rights: viewer });
});

test("the recovery of a shard begins no epoch of the history", () => {
  const epochOf = (subject: string) => epochBegunBy({ kind: "cluster", what: "recovered", subject } as ShownEvent);
  expect(["epoch 2", "shard-3"].map(epochOf)).toEqual([2, null]);
});

// The wall of a former daemon finds foreign names by these words, also in the replies of a newer leader.
test.each([
  [phrase("port-taken", "tcp", "0.0.0.0", 80, "x"), "publishes tcp 0.0.0.0:80 for VM x"],
  [phrase("port-kept", "tcp 0.0.0.0:80", "x"), "keeps tcp 0.0.0.0:80 for VM x"],
  [phrase("address-taken", "a", "10.0.0.1", "x", "br0"), "VM x has it on the bridge"],
  [phrase("address-in-network-taken", "a", "10.0.0.1", "x", "lan"), "VM x has it in network"],
  [phrase("port-in-cluster-taken", "a", "tcp 0.0.0.0:80", "x"), "VM x has this one"],
  [phrase("preempted", "x", 2, 1), "preempted by x"],
  [phrase("preempted-without-place", "x", "no room"), "preempted by x"],
  [phrase("waits-for-preemption", "x"), "waits until x made way"],
  [phrase("room-after-preemption", "x"), "room when x made way"],
])("the daemon still words %j with: %s", (said, words) => {
  expect(textOf(said)).toContain(words);
  expect(hideWorkloads(words, (_name, isCertain) => isCertain)).toBe(words.replace(/(VM )?x/, anotherVm));
});

test("a text that has a phrase is not parsed, and neither are its values", () => {
  const said = phrase("key-missing", "there is no image");
  expect(says(received(textOf(said), JSON.stringify(said)), "image-missing")).toBe(false);
});

test.each(["", "[", "{}", "[1]", '["of-a-later-release"]', '["predicate",["of-a-later-release"]]', '["again",{}]'])(
  "a front end takes the text if the phrase is %j",
  (field) => expect(received("the text", field)).toBe("the text"),
);

test("the status of a call has the phrase of its error, unless the header would be too large", () => {
  const sent = (key: string) => fromStatus(toStatus(phrasedError("NOT_FOUND", phrase("key-missing", key))));
  expect(sent("/a")).toMatchObject({ message: "there is no key /a", phrase: ["key-missing", "/a"] });
  expect(sent("ä".repeat(1_000))).toMatchObject({ code: "NOT_FOUND", phrase: undefined });
});

test("a front end words a phrase inside another one, and leaves other texts alone", () => {
  const own = { "without-lease": () => "is offline" };
  expect(inOwnWords("any text", phrase("predicate", phrase("without-lease")), own)).toBe("it is offline");
  expect(inOwnWords("any text", phrase("again"), own)).toBe("any text");
});

test.each([
  { notes: ["other words", "it stays"], phrasedNotes: [phrase("first-boot-only", "VM a", "ssh-key"), "it stays"] },
  { notes: ["…; cloud-init reads that only at the first boot, and not after a restart", "it stays"] },
])("a front end replaces the daemon's warning about the first boot: %j", (plan) => {
  expect(withFirstBootNote(plan, "VM a", ["ssh_key"])).toEqual([expect.stringContaining("ssh_key"), "it stays"]);
});

test("the output of a guest and the advice of its driver are found in a failure, as drivers word them today", () => {
  const message = textOf(phrase("clauses", "VM db was not ready", phrase("console-line", "SECRET")));
  const failure = textOf(phrase("advised", message, phrase("read-console", "vm", "db")));
  expect(withoutConsoleLine(failure, "…")).not.toContain("SECRET");
  expect(withoutLogsAdvice(failure)).toBe(message);
});

test.each([
  ["refused: n1 (id-1) is full (CONFLICT)", { outcome: "refused", part: "", reason: "n1 (id-1) is full", count: 1 }],
  ["refused 9 times: redacted", { outcome: "refused", part: "", reason: "redacted", count: 9 }],
  ["file a.b: outcome unknown: late (TIMEOUT)", { outcome: "unknown", part: "file a.b", reason: "late", count: 1 }],
])("a request is read from: %s", (text, request) => {
  expect(requestIn(text, "n1")).toEqual(request);
});
