/**
 * Makes test/samples/rejected from test/samples/accepted/leader-killed. Each sample has one false statement and correct sequence
 * numbers, so that only the specification can detect it. Run it when the format of trace lines changes: `npx tsx
 * test/conformance/damaged-samples.ts`. It prints all verdicts; check them before you commit.
 */

import { cpSync, existsSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Damage, damage, writeVerdict } from "./make-samples.ts";
import { type Line, find, insertAfter, isEvent, renumber } from "./sample-files.ts";
import { samplePath } from "../samples/sample-path.ts";

const source = samplePath("accepted/leader-killed");

const hasVmChange = (line: Line) => line.event === "Apply" && (line["vmChanges"] as unknown[]).length > 0;

const damages: readonly Damage[] = [
  {
    name: "vm-running-without-a-report",
    about: "a node applies the create of a VM and shows it as running without a report of its worker",
    change: (files) => {
      const { line } = find(files, hasVmChange);
      (line["vmChanges"] as Record<string, unknown>[])[0]!["toObserved"] = "running";
    },
  },
  {
    name: "vm-change-without-an-entry",
    about: "a node changes the record of a VM at the index of another entry",
    change: (files) => {
      const { line } = find(files, hasVmChange);
      const change = (line["vmChanges"] as Record<string, unknown>[])[0]!;
      change["index"] = Number(change["index"]) - 1;
    },
  },
  {
    name: "vm-launched-by-another-node",
    about: "a node that does not own the VM starts it, too",
    change: (files) => {
      const launch = find(files, isEvent("LaunchVm"));
      const other = find(files, (line, path) => hasVmChange(line) && path.split("/")[0] !== launch.path.split("/")[0]);
      const { node, incarnation, clock } = other.line;
      other.lines.splice(other.at + 1, 0, { ...launch.line, node, incarnation, seq: 0, clock });
      const after = other.lines[other.at + 2];
      // Clocks increase from line to line without a gap, so the clocks of the remaining lines are increased.
      for (let k = other.at + 1; k < other.lines.length; k += 1) other.lines[k]!.clock += 1;
      if (after === undefined) throw new Error("the line has a successor");
      renumber(files);
    },
  },
  {
    name: "report-of-what-was-not-seen",
    about: "the log contains a report of a running VM that its worker never made",
    change: (files) => {
      const report = find(files, (line) => line.event === "ReportVm" && line["observed"] === "running");
      report.lines.splice(report.at, 1);
      renumber(files);
    },
  },
  {
    name: "acknowledged-before-durable",
    about: "a follower acknowledges a write that never became durable",
    change: (files) => {
      const persist = find(files, isEvent("Persist", "n2"));
      persist.lines.splice(persist.at, 1);
      renumber(files);
    },
  },
  {
    name: "commit-beyond-the-quorum",
    about: "a leader commits one entry more than a quorum has",
    change: (files) => {
      const commit = find(files, (line) => line.event === "AdvanceCommitIndex" && Number(line["lastLogIndex"]) > 3);
      commit.line["commitIndex"] = Number(commit.line["commitIndex"]) + 1;
    },
  },
  {
    name: "restart-forgets-its-vote",
    about: "the killed leader restarts with its term but without its vote",
    change: (files) => {
      const restart = find(files, (line) => line.event === "Restart" && line["votedFor"] !== "");
      restart.line["votedFor"] = "";
    },
  },
  {
    name: "restart-loses-an-entry",
    about: "the killed leader restarts without its last durable entry",
    change: (files) => {
      const restart = find(files, (line) => line.event === "Restart" && Number(line["lastLogIndex"]) > 3);
      restart.line["lastLogIndex"] = Number(restart.line["lastLogIndex"]) - 1;
    },
  },
  {
    name: "membership-told-wrongly",
    about: "a node reports a committed configuration without the last of its voters",
    change: (files) => {
      const apply = find(files, (line) => {
        const told = line["configurations"] as { voters: string[] }[] | undefined;
        return line.event === "Apply" && (told?.some((one) => one.voters.length === 3) ?? false);
      });
      for (const one of apply.line["configurations"] as { voters: string[] }[]) one.voters = one.voters.slice(0, -1);
    },
  },
  {
    name: "states-differ",
    about: "a node has another digest of the replicated state than the others at the same index",
    change: (files) => {
      const apply = find(
        files,
        (line, path) => line.event === "Apply" && path.startsWith("n3") && Number(line["index"]) > 10,
      );
      (apply.line["digests"] as { digest: string }[]).at(-1)!.digest = "0123456789abcdef";
    },
  },
  {
    name: "leader-without-votes",
    about: "a candidate becomes leader without the last vote that it needs",
    change: (files) => {
      const vote = find(files, (line) => line.event === "HandleRequestVoteResponse" && line["granted"] === true);
      vote.lines.splice(vote.at, 1);
      renumber(files);
    },
  },
  {
    name: "vote-while-a-leader-is-heard",
    about: "a voter votes for a candidate although it has just heard from a leader",
    change: (files) => {
      const { line } = find(
        files,
        (one) => one.event === "HandleRequestVoteRequest" && one["granted"] === true && one["transfer"] === false,
      );
      line["heardMs"] = Number(line["localMs"]) - 20;
    },
  },
  {
    name: "term-out-of-nowhere",
    about: "a follower changes to a term that no message had",
    change: (files) => {
      const handled = find(files, isEvent("HandleAppendEntriesRequest", "n3"));
      handled.line["term"] = Number(handled.line["term"]) + 1;
    },
  },
  {
    name: "message-that-nobody-sent",
    about: "a follower appends entries that no leader sent",
    change: (files) => {
      const handled = find(files, (line) => {
        const runs = line["entries"] as { kind: string }[] | undefined;
        return line.event === "HandleAppendEntriesRequest" && runs?.length === 1 && runs[0]?.kind === "command";
      });
      (handled.line["entries"] as { count: number }[])[0]!.count += 1;
      handled.line["lastLogIndex"] = Number(handled.line["lastLogIndex"]) + 1;
      handled.line["matchIndex"] = Number(handled.line["matchIndex"]) + 1;
    },
  },
  {
    name: "two-lines-swapped",
    about: "a node applies entries before it receives them",
    change: (files) => {
      const apply = find(files, isEvent("Apply", "n2"));
      const before = apply.lines[apply.at - 1]!;
      const seq = before.seq;
      const clock = before.clock;
      before.seq = apply.line.seq;
      before.clock = apply.line.clock;
      apply.line.seq = seq;
      apply.line.clock = clock;
      apply.lines.splice(apply.at - 1, 2, apply.line, before);
    },
  },
  {
    name: "line-missing",
    about: "a line is missing, and the others were not renumbered",
    change: (files) => {
      const persist = find(files, isEvent("Persist", "n1"));
      persist.lines.splice(persist.at, 1);
    },
  },
  {
    name: "log-removed-before-it-was-applied",
    about: "a node removes log entries whose effects it does not have yet",
    change: (files) => {
      const { lines, at, line } = find(files, isEvent("Apply", "n2"));
      const { group, node, incarnation, seq, clock } = line;
      insertAfter(lines, at, { group, node, incarnation, seq, clock, event: "Trim", index: Number(line["index"]) + 1 });
      renumber(files);
    },
  },
  {
    name: "unknown-step",
    about: "a line has a step that the specification does not have",
    change: (files) => {
      find(files, isEvent("BecomeLeader")).line.event = "BecomeKing";
    },
  },
];

await damage(source, damages);

const torn = samplePath("rejected/torn-tail");
rmSync(torn, { recursive: true, force: true });
cpSync(source, torn, { recursive: true });
const [last] = readdirSync(join(torn, "n3")).sort().slice(-1);
if (last === undefined || !existsSync(join(torn, "n3", last))) throw new Error("the sample has a file of n3");
const text = readFileSync(join(torn, "n3", last), "utf8");
writeFileSync(join(torn, "n3", last), text.slice(0, -20));
await writeVerdict(torn, "the last line of a file is incomplete, as after a kill during a write");
