/** Planted bugs of membership: when a configuration takes effect, and which change may follow another. */

import { leaveJoint } from "../../core/raft/change-configuration.ts";
import { noteRemoval } from "../../core/raft/commit.ts";
import { isMember, isVoter, type PlacedConfiguration } from "../../core/raft/configuration.ts";
import type { RaftEvent } from "../../core/raft/event.ts";
import { newProgress } from "../../core/raft/progress.ts";
import { committedConfiguration, configurationInForce, type RaftState } from "../../core/raft/state.ts";
import type { Store } from "../../core/state-machine/state/state.ts";
import type { SimulatedNode } from "../node/node.ts";
import { afterStart, type PlantedBug } from "./planted-bug.ts";
import { aroundStep, byMatch, received, withFewerVoters } from "./planted-step.ts";

export const plantedMembership: readonly (() => PlantedBug)[] = [
  () => {
    let before: readonly PlacedConfiguration[] = [];
    return {
      name: "configuration-not-rolled-back",
      caughtBy: [
        "AppendEntries",
        "BecomePreCandidate",
        "Timeout",
        "HandlePreVoteRequest",
        "HandleRequestVoteRequest",
        "BecomeLeader",
      ],
      before(raft, event) {
        before = [...raft.configurations];
        return event;
      },
      after(groupMember, outputs, event) {
        const last = before.at(-1);
        const { raft } = groupMember;
        const gone =
          last !== undefined &&
          received(event, "AppendEntriesRequest") !== undefined &&
          last.index > configurationInForce(raft).index;
        if (gone && raft.role === "Follower") raft.configurations.push(last);
        return outputs;
      },
    };
  },
  () => ({
    name: "second-change-while-one-is-pending",
    caughtBy: ["ChangeConfiguration"],
    ...aroundStep((raft, event) => {
      const { commitIndex } = raft;
      const { index } = configurationInForce(raft);
      if (event.kind !== "change" || raft.role !== "Leader" || index <= commitIndex) return undefined;
      raft.commitIndex = index;
      return () => void (raft.commitIndex = commitIndex);
    }),
  }),
  () => ({
    name: "lagging-learner-promoted",
    caughtBy: ["ChangeConfiguration"],
    ...aroundStep((raft, event) => {
      if (event.kind !== "change" || event.change.kind !== "promote") return undefined;
      const progress = raft.progress.get(event.change.id);
      if (progress === undefined) return undefined;
      const { matchIndex } = progress;
      progress.matchIndex = raft.log.lastIndex;
      return () => void (progress.matchIndex = matchIndex);
    }),
  }),
  () => {
    let committed: number | null = null;
    const around = aroundStep((raft, event) => {
      const { commitIndex, termStartIndex } = raft;
      committed = null;
      if (
        event.kind !== "change" ||
        raft.role !== "Leader" ||
        configurationInForce(raft).index > commitIndex ||
        termStartIndex <= commitIndex
      )
        return undefined;
      committed = commitIndex;
      raft.commitIndex = termStartIndex;
      return () => void (raft.commitIndex = commitIndex);
    });
    return {
      name: "change-before-a-commit-of-the-own-term",
      caughtBy: ["ChangeConfiguration"],
      ...around,
      changeEvent: (event) =>
        event.event === "ChangeConfiguration" && committed !== null ? { ...event, commitIndex: committed } : event,
    };
  },
  () => ({
    name: "two-removed-by-one-change",
    caughtBy: ["ChangeConfiguration"],
    ...aroundStep((raft, event) => {
      if (event.kind !== "change" || event.change.kind !== "remove" || raft.role !== "Leader") return undefined;
      const { id } = event.change;
      const other = byMatch(raft).find((voter) => voter !== id);
      const { voters } = configurationInForce(raft).configuration;
      return withFewerVoters(
        raft,
        voters.map((voter) => voter.id).filter((voter) => voter !== other),
      );
    }),
  }),
  () => ({
    name: "voter-added-at-once",
    caughtBy: ["ChangeConfiguration"],
    before(raft, event) {
      if (event.kind !== "change" || event.change.kind !== "add-learner" || raft.role !== "Leader") return event;
      const { member } = event.change;
      const placed = configurationInForce(raft);
      if ([...placed.configuration.voters, ...placed.configuration.learners].some(({ id }) => id === member.id))
        return event;
      const learners = [...placed.configuration.learners, member];
      raft.configurations[raft.configurations.length - 1] = {
        ...placed,
        configuration: { ...placed.configuration, learners },
      };
      const { lastIndex } = raft.log;
      raft.progress.set(member.id, { ...newProgress(lastIndex + 1, raft.nowMs), matchIndex: lastIndex });
      return { ...event, change: { kind: "promote", id: member.id } };
    },
  }),
  () => {
    const hidden = new WeakMap<RaftState, readonly PlacedConfiguration[]>();
    return {
      name: "configuration-in-force-at-commit",
      caughtBy: [
        "BecomePreCandidate",
        "Timeout",
        "HandlePreVoteRequest",
        "HandleRequestVoteRequest",
        "BecomeLeader",
        "AppendEntries",
        "AdvanceCommitIndex",
      ],
      before(raft, event) {
        const back = (hidden.get(raft) ?? []).filter(
          ({ index }) => index <= raft.log.lastIndex && raft.log.entryAt(index)?.kind !== "command",
        );
        if (received(event, "AppendEntriesRequest") !== undefined)
          raft.configurations.push(...back.filter(({ index }) => index > configurationInForce(raft).index));
        return event;
      },
      after({ raft }, outputs, event) {
        if (received(event, "AppendEntriesRequest") === undefined) return outputs;
        const early = raft.configurations.filter(({ index }) => index > raft.commitIndex);
        if (early.length < raft.configurations.length) {
          hidden.set(raft, early);
          raft.configurations = raft.configurations.filter((placed) => !early.includes(placed));
        }
        return outputs;
      },
    };
  },
];

/** Hides former members from the state while the core handles a change. */
function hideFormerMembers(node: SimulatedNode): void {
  const { groupMember } = node;
  if (groupMember === null) return;
  const handle = groupMember.handle.bind(groupMember);
  groupMember.handle = (event, nowMs) => {
    const { former } = groupMember.state as Store;
    const id = event.kind === "change" && event.change.kind === "add-learner" ? event.change.member.id : "";
    const record = former.get(id);
    if (record === undefined) return handle(event, nowMs);
    former.delete(id);
    const outputs = handle(event, nowMs);
    former.set(id, record);
    return outputs;
  };
}

export const plantedIds: readonly (() => PlantedBug)[] = [
  () => ({
    name: "id-of-a-former-member-used-again",
    caughtBy: ["ChangeConfiguration"],
    ...afterStart(hideFormerMembers),
  }),
];

/** Ignores the old voters of a joint configuration for one step. */
function withoutOutgoing(
  isAffected: (raft: RaftState, event: RaftEvent) => boolean,
): Required<Pick<PlantedBug, "before" | "after">> {
  return aroundStep((raft, event) => {
    const placed = configurationInForce(raft);
    const { outgoing, ...configuration } = placed.configuration;
    if (outgoing === undefined || !isAffected(raft, event)) return undefined;
    raft.configurations[raft.configurations.length - 1] = { ...placed, configuration };
    return () => {
      const at = raft.configurations.findIndex(({ index }) => index === placed.index);
      if (at >= 0) raft.configurations[at] = placed;
    };
  });
}

export const plantedJoint: readonly (() => PlantedBug)[] = [
  () => ({
    name: "joint-commit-by-the-new-voters",
    caughtBy: ["AdvanceCommitIndex"],
    ...withoutOutgoing(
      (raft, event) => raft.role === "Leader" && received(event, "AppendEntriesResponse") !== undefined,
    ),
  }),
  () => ({
    name: "joint-election-by-the-new-voters",
    caughtBy: ["Timeout", "BecomeLeader"],
    ...withoutOutgoing(
      (raft, event) =>
        raft.role.endsWith("andidate") &&
        (received(event, "PreVoteResponse") ?? received(event, "RequestVoteResponse")) !== undefined,
    ),
  }),
  () => ({
    name: "joint-left-before-its-commit",
    caughtBy: ["LeaveJoint"],
    before(raft, event) {
      const { index, configuration } = configurationInForce(raft);
      const { commitIndex } = raft;
      if (
        raft.role !== "Leader" ||
        event.kind !== "tick" ||
        configuration.outgoing === undefined ||
        index <= commitIndex
      )
        return event;
      raft.commitIndex = index;
      leaveJoint(raft);
      raft.commitIndex = commitIndex;
      return event;
    },
  }),
  () => {
    let wasLeader = false;
    return {
      name: "demoted-leader-takes-itself-for-removed",
      caughtBy: ["Removed"],
      before(raft, event) {
        wasLeader = raft.role === "Leader";
        return event;
      },
      after({ raft }, outputs, _event, step) {
        const { configuration, index } = committedConfiguration(raft);
        if (!wasLeader || !isMember(configuration, raft.self) || isVoter(configuration, raft.self)) return outputs;
        noteRemoval(raft, index);
        return [...outputs, ...step.handle({ kind: "tick" })];
      },
    };
  },
];
