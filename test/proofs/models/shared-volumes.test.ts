/**
 * An image in Ceph that every worker can open. Each mistake must violate an invariant of `spec/SharedVolumes.tla`.
 * `shipped-instances.test.ts` explores the module without a mistake.
 */

import { describe, expect, test } from "vitest";
import { exploreInstance, violationOf } from "./seeded-raft.ts";

type Mistakes = Readonly<Record<string, readonly [from: string, to: string, law: string]>>;

const readsBack = 'IsAt(p, "record") /\\ \\A q \\in process[p].former : IsFenced(q)';
const former = "LET addresses == process[p].former";

const ofGuests: Mistakes = {
  "only the lock is broken": [readsBack, 'IsAt(p, "fence")', "OneWriter"],
  "a process writes before its address is committed": ['![p].at = "commit"', '![p].at = "admit"', "OneWriter"],
  "a process goes on although the log has refused its address": [
    "ELSE r.turn = p /\\ r.writers = {}",
    "ELSE TRUE",
    "OneWriter",
  ],
  "an address is accepted for a former start": ["r.turn = p /\\ r.writers = {}", "r.writers = {}", "OneWriter"],
  "a process starts before the fence, with an older map": [
    "enforced' = blocklist\n",
    "enforced' = enforced\n",
    "OneWriter",
  ],
  "a late entry calls all writers fenced": ["@ \\ process[p].former, !.open", "{}, !.open", "OneWriter"],
  "a killed process leaves the row without a fence": [
    'IsAt(p, "runs") /\\ GoTo(p, "over")',
    'IsAt(p, "runs") /\\ GoTo(p, "killed")',
    "OneWriter",
  ],
  "an entry is removed as soon as its process has ended": [
    'IF process[p].at = "killed" THEN GoTo(p, "over") ELSE UNCHANGED process',
    "UNCHANGED process",
    "OneWriter",
  ],
  "a stale daemon fences from the metadata": [former, "LET addresses == metadata.writers", "OwnerIsNotFenced"],
  "a stale daemon fences from a newer row": [former, "LET addresses == RowOf(p).writers", "OwnerIsNotFenced"],
};

const ofShortEntries: Mistakes = {
  "an entry is not read back": [" /\\ ~IsShort(q) /\\ ", " /\\ ", "OneWriter"],
  "a renewal that was killed after the removal counts as a fence": ["== q \\in blocklist /\\ ", "== ", "OneWriter"],
  "a fence counts while a frozen daemon may still remove its entry": [" /\\ ~IsRenewed(q)", "", "OneWriter"],
  "a lasting entry is renewed, too": [
    'IsAt(p, "record")\n    /\\ \\E q \\in process[p].former : IsShort(q)',
    'IsAt(p, "record")\n    /\\ \\E q \\in process[p].former : TRUE',
    "OneWriter",
  ],
};

const ofMigrations: Mistakes = {
  "the target fences the source": ['IF kind = "target" THEN {r.turn} ELSE {}', "{}", "OwnerIsNotFenced"],
  "the target continues before the entry": ['![p].at = "ask"', '![p].at = "admit"', "OneWriter"],
  "the source is not suspended": [', ![source].at = "suspended"]', "]", "OneWriter"],
  "the hand-over is accepted after the end of the migration": ["    /\\ RowOf(p).target = p\n", "", "OneWriter"],
};

const ofCopiers: Mistakes = {
  "a guest starts while a replacement is open": [
    'process[p].kind # "copier" => r.open = 0',
    "TRUE",
    "NoMixtureStarts|FlushedWritesStay",
  ],
  "the next copier takes a snapshot of the mixture": ["IF RowOf(p).open = 0\n", "IF TRUE\n", "FlushedWritesStay"],
  "a replacement is closed before its flush": [
    'IsAt(p, "close")',
    'IsAt(p, "copies")',
    "NoMixtureStarts|FlushedWritesStay",
  ],
  "a late entry opens a replacement": ['IsUnfenced(p) /\\ GoTo(p, "begin")', 'GoTo(p, "begin")', "FlushedWritesStay"],
  "a late entry closes a replacement": [
    'IsAt(p, "close") /\\ IsUnfenced(p)',
    'IsAt(p, "close")',
    "NoMixtureStarts|FlushedWritesStay",
  ],
  "a late entry moves the volume to a local pool": [
    'IsAt(p, "decide") /\\ IsUnfenced(p) /\\ GoTo(p, "over")',
    'IsAt(p, "decide") /\\ GoTo(p, "over")',
    "FlushedWritesStay",
  ],
};

const ofRestoredGuests: Mistakes = {
  "an unconfirmed cluster acts": ["MayAct(c) /\\ HasPool(c) /\\ ~r.inherited", "TRUE", "UnconfirmedPoolRests"],
  "the writers in the metadata are not fenced": ["[metadata EXCEPT !.writers = @ \\cup {p}]", "metadata", "OneWriter"],
  "a former machine starts without reading the claim": [
    " /\\ HasPool(c) /\\ ~r.inherited",
    " /\\ ~r.inherited",
    "OwnerIsNotFenced",
  ],
  "the claim is not read again after the note": [
    'IsAt(p, "check") /\\ HasImage(process[p].cluster)',
    'IsAt(p, "check")',
    "OneWriter",
  ],
  "a process writes before its address is in the metadata": [
    'IsAt(p, "commit") /\\ GoTo(p, "note")',
    'IsAt(p, "commit") /\\ GoTo(p, "admit")',
    "OneWriter",
  ],
  "a late note replaces the addresses in the metadata": [
    "[metadata EXCEPT !.writers = @ \\cup {p}]",
    "[metadata EXCEPT !.writers = {p}]",
    "OneWriter",
  ],
};

const ofRestoredCopiers: Mistakes = {
  "a restored row is believed that calls a replacement open": [
    "!.open = OpenByMetadata",
    "!.open = IF @ # 0 THEN @ ELSE OpenByMetadata",
    "FlushedWritesStay",
  ],
  "a restored row is believed that calls no replacement open": [
    "!.open = OpenByMetadata",
    "!.open = IF @ = 0 THEN 0 ELSE OpenByMetadata",
    "NoMixtureStarts",
  ],
  "the note of an earlier copier closes a replacement": [
    "Highest(Began) \\in metadata.done",
    "metadata.done # {}",
    "NoMixtureStarts",
  ],
};

const ofTakeovers: Mistakes = {
  "only a row in doubt is compared with the metadata": [") \\cup strangers,", "),", "OneWriter"],
  "a process from before the other cluster's turn is admitted": [
    "HasPool(c) /\\ c = ClusterOf(metadata.claim)",
    "HasPool(c)",
    "OneWriter",
  ],
};

const ofTakenReplacements: Mistakes = {
  "the row is believed after the other cluster has used the image": [
    "THEN -1 ELSE OpenByMetadata",
    "THEN -1 ELSE -1",
    "NoMixtureStarts|FlushedWritesStay",
  ],
};

const guests = { Kinds: '{"guest"}', Confirms: "0" };
const copiers = { Kinds: '{"guest", "copier"}', Confirms: "0" };
const withAdmin = { HasAdmin: "TRUE" };
const besideFormer = { Confirms: "1", BothGoOn: "TRUE" };
const takenBack = { Processes: "2", Confirms: "2", BothGoOn: "TRUE" };

describe.each([
  ["guests", ofGuests, guests],
  ["short entries of the blocklist", ofShortEntries, { ...guests, ...withAdmin }],
  ["live migrations", ofMigrations, { ...guests, Kinds: '{"guest", "target"}' }],
  ["volumes at rest", ofCopiers, copiers],
  ["guests of a restored cluster", ofRestoredGuests, { ...guests, ...besideFormer }],
  ["replacements in a restored cluster", ofRestoredCopiers, { ...copiers, Confirms: "1" }],
  ["guests of a cluster that takes the pool back", ofTakeovers, { ...guests, ...takenBack }],
  ["replacements in a cluster that takes the pool back", ofTakenReplacements, { ...copiers, ...takenBack }],
])("%s", (_topic, mistakes, constants) => {
  test.each(Object.entries(mistakes))("%s", { timeout: 900_000 }, (_what, [from, to, invariant]) => {
    const result = exploreInstance("MCSharedVolumes", { file: "SharedVolumes", from, to }, constants);
    expect(violationOf(result)).toMatch(new RegExp(`^(${invariant})$`));
  });
});

test.each([
  ["an admin breaks locks", { ...guests, ...withAdmin }],
  ["the daemons of the former cluster go on", { ...guests, ...besideFormer }],
  ["the first cluster takes the pool back", { ...takenBack, ...withAdmin }],
])("without a mistake, nothing is violated if %s", { timeout: 900_000 }, (_what, constants) => {
  expect(exploreInstance("MCSharedVolumes", undefined, constants)).toMatchObject({ complete: true });
});
