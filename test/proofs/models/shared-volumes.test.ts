/**
 * An image in Ceph that every worker can open. Each mistake must violate an invariant of `spec/SharedVolumes.tla`.
 * `shipped-instances.test.ts` explores the module without a mistake.
 */

import { describe, expect, test } from "vitest";
import { exploreInstance, violationOf } from "./seeded-raft.ts";

type Mistakes = Readonly<Record<string, readonly [from: string, to: string, law: string]>>;

const blocks = "blocklist' = blocklist \\cup addresses";
const former = "LET addresses == process[p].former";
const mayAct = "IF c = Living THEN ~confirmed ELSE confirmed";

const ofGuests: Mistakes = {
  "only the lock is broken": [blocks, "blocklist' = blocklist", "OneWriter"],
  "a process writes before its address is committed": [
    'IsAt(p, "open") /\\ GoTo(p, "commit")',
    'IsAt(p, "open") /\\ GoTo(p, "admit")',
    "OneWriter",
  ],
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
  "a late entry calls all writers fenced": ["@ \\ process[p].former]", "{}]", "OneWriter"],
  "an entry of the blocklist lasts for the default hour": [
    "expiring \\ addresses",
    "expiring \\cup addresses",
    "OneWriter",
  ],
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
  "an unconfirmed cluster acts": [mayAct, "c = Restored \\/ ~confirmed", "UnconfirmedPoolRests"],
  "the writers in the metadata are not fenced": ["!.writers = metadata.writers", "!.writers = {}", "OneWriter"],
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

describe.each([
  ["guests", ofGuests, '{"guest"}', "FALSE"],
  ["live migrations", ofMigrations, '{"guest", "target"}', "FALSE"],
  ["volumes at rest", ofCopiers, '{"guest", "copier"}', "FALSE"],
  ["guests of a restored cluster", ofRestoredGuests, '{"guest"}', "TRUE"],
  ["replacements in a restored cluster", ofRestoredCopiers, '{"guest", "copier"}', "TRUE"],
])("%s", (_topic, mistakes, Kinds, MayConfirm) => {
  test.each(Object.entries(mistakes))("%s", { timeout: 900_000 }, (_what, [from, to, law]) => {
    const result = exploreInstance("MCSharedVolumes", { file: "SharedVolumes", from, to }, { Kinds, MayConfirm });
    expect(violationOf(result)).toMatch(new RegExp(`^(${law})$`));
  });
});
