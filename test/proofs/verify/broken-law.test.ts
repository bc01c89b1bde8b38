import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { verifyTraces } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import { write } from "../../conformance/make-samples.ts";
import { type Files, find, isEvent, type Line, load } from "../../conformance/sample-files.ts";
import { samplePath } from "../../samples/sample-path.ts";

const rejected = samplePath("rejected");

test.each([
  ["foreign-vm-launched", "AtMostOneOwnerRunning: n2 and n1 run `paused`."],
  ["vm-launched-by-another-node", "AtMostOneOwnerRunning: `web` belongs to n2, and n1 runs it."],
  ["vm-launched-without-a-lease", "AtMostOneOwnerRunning: n2 runs `paused` and holds no lease."],
  ["leader-without-votes", "OneLeaderPerTerm: n3 leads term 3 with the votes of n3 only."],
  ["commit-beyond-the-quorum", "CommittedAgrees: n1 commits entry 5, and its log ends with entry 4."],
  [
    "restart-forgets-its-vote",
    "DurableVoteIsKept: in term 2 n1 had voted for n1, and has voted for nobody after a restart.",
  ],
  ["vm-change-without-an-entry", "NoVmChangeWithoutCommit: n1 changes `web` at entry 17, which is not about a VM."],
  ["read-without-a-quorum", "ReadsAreFresh: n1 answers a read, and only n1 can be known to take it for the leader."],
  ["states-differ", "VmsAgree: at entry 11 the state of n3 is not that of the nodes which applied it before."],
  ["membership-told-wrongly", "MembershipAgreedAfterRemove: entry 11 has n2 among the voters, and n1 has not."],
  ["state-with-another-owner", "VmsAgree: at entry 26 `vm-0` belongs to n1, and in the state of n1 it belongs to n2."],
  ["attempt-launched-again", "AttemptRunsOnce: n1 starts `task/t-1` again in generation 2, an attempt that has run."],
])("%s: the rejection names the law and the facts", async (name, text) => {
  const verdict = await verifyTraces({ paths: [`${rejected}/${name}`], specDirectory: ownSpecDirectory() });
  expect(verdictText(verdict).split("\n")[2]).toBe(`  ${text}`);
});

type Records = Record<string, unknown>[];

const nodesOf = (files: Files): string[] => [...new Set([...files.values()].map(([header]) => header!.node))];
const listed = (line: Line, name: string): Records => (line[name] as Records | undefined) ?? [];
const hasVms = (line: Line): boolean => line.event === "RestoreRows" && listed(line, "vms").length > 0;

function giveAway(files: Files, record: Record<string, unknown>): void {
  record["owner"] = nodesOf(files).find((node) => node !== record["owner"]);
}

/** Returns the lines that apply a change of a VM to this observed state, the earliest first. */
function applying(files: Files, observed: string): Record<string, unknown>[] {
  const lines = [...files.values()].flat().sort((a, b) => a.clock - b.clock);
  return lines.flatMap((line) => listed(line, "vmChanges")).filter((change) => change["toObserved"] === observed);
}

/** The id of the node that a sample removes first, and the index of that entry. */
function removal(files: Files): { readonly node: string; readonly index: unknown } {
  const { line } = find(files, isEvent("Removed"));
  return { node: line.node, index: line["configurationIndex"] };
}

function applyingRemoval(files: Files): Line {
  const { index } = removal(files);
  return find(files, (line) => listed(line, "configurations").some((one) => one["index"] === index)).line;
}

const falsehoods: readonly (readonly [what: string, sample: string, change: (files: Files) => void, text: string])[] = [
  [
    "a digest before the first entry",
    "leader-killed",
    (files) => void (find(files, isEvent("RestoreRows")).line["digest"] = "00000000000000ff"),
    "VmsAgree: n1 has applied no entry, and its digest is not that of the empty state.",
  ],
  [
    "a digest after a restart",
    "every-node-restarted",
    (files) => void (find(files, hasVms).line["digest"] = "00000000000000ff"),
    "VmsAgree: at entry 26 the state of n1 is not that of the nodes which applied it before.",
  ],
  [
    "an owner after a restart",
    "every-node-restarted",
    (files) => giveAway(files, listed(find(files, hasVms).line, "vms")[0]!),
    "VmsAgree: at entry 26 `vm-0` belongs to n1, and in the state of n1 it belongs to n2.",
  ],
  [
    "an owner at a report",
    "every-node-restarted",
    (files) => giveAway(files, applying(files, "running")[0]!),
    "NoVmChangeWithoutCommit: n2 gives `vm-0` to n2 at entry 24, by which it belongs to n1.",
  ],
  [
    "an owner that other nodes have not chosen",
    "tasks",
    (files) => {
      const [first, ...others] = applying(files, "pending");
      giveAway(
        files,
        others.findLast((change) => change["index"] === first!["index"])!,
      );
    },
    "VmsAgree: n3 gives `task/t-0` to n2 at entry 13, and the nodes which applied it before gave it to n1.",
  ],
  [
    "a member after its removal",
    "members-removed",
    (files) =>
      (listed(applyingRemoval(files), "configurations").at(-1)!["voters"] as string[]).push(removal(files).node),
    "MembershipAgreedAfterRemove: n1 counts n2 among the voters at entry 17, and the entry does not.",
  ],
  [
    "a removal that is left out",
    "members-removed",
    (files) => void (applyingRemoval(files)["configurations"] = []),
    "MembershipAgreedAfterRemove: entry 17 sets the members, and n1 applies it without that.",
  ],
  [
    "a removal that no entry says",
    "members-removed",
    (files) => void (find(files, isEvent("Removed")).line["configurationIndex"] = 2),
    "MembershipAgreedAfterRemove: n2 counts itself as removed by entry 2, which does not remove it.",
  ],
  [
    "a removed member that is added again",
    "members-removed",
    (files) => {
      const changes = [...files.values()].flat().filter(({ event }) => event === "ChangeConfiguration");
      const last = changes.sort((a, b) => a.clock - b.clock).at(-1)!;
      (last["learners"] as string[]).push(removal(files).node);
    },
    "MembershipAgreedAfterRemove: n4 adds n2, which was removed after entry 15.",
  ],
];

test.each(falsehoods)("%s is rejected with the law and the facts", async (_, sample, change, text) => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-law-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const files = load(samplePath("accepted", sample));
  change(files);
  write(directory, files);
  const verdict = await verifyTraces({ paths: [directory], specDirectory: ownSpecDirectory() });
  expect(verdictText(verdict).split("\n")[2]).toBe(`  ${text}`);
});

test("no law is named if the state violates none", async () => {
  const verdict = await verifyTraces({
    paths: [`${rejected}/message-that-nobody-sent`],
    specDirectory: ownSpecDirectory(),
  });
  expect(verdict).toMatchObject({ kind: "rejected" });
  expect(verdict).not.toHaveProperty("breaks");
});
