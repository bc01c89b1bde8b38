/** Planted bugs of the trace: the node works correctly but writes wrong lines. */

import type { Output } from "../../core/member/group-member.ts";
import type { TraceEvent } from "../../trace/event.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import type { SimulatedNode } from "../node/node.ts";
import type { PlantedBug } from "./planted-bug.ts";

/** Passes all trace events of a node to `pass`. `append` writes a line. */
function writing(
  pass: (event: TraceEvent, append: (event: TraceEvent) => void, node: SimulatedNode) => void,
): Required<Pick<PlantedBug, "changeNode">> {
  return {
    changeNode(node) {
      const { trace } = node;
      const open = trace.open.bind(trace);
      trace.open = (...options): TraceWriter => {
        const writer = open(...options);
        const append = writer.append.bind(writer);
        writer.append = (group, event) => pass(event, (reported) => append(group, reported), node);
        return writer;
      };
    },
  };
}

/** Sends messages of this kind without a clock. */
function withoutClock(kind: string): Required<Pick<PlantedBug, "after">> {
  return {
    after: (_groupMember, outputs) =>
      outputs.map((output): Output =>
        output.kind === "send" && output.message.kind === kind ? { ...output, clock: 0 } : output,
      ),
  };
}

export const plantedTraces: readonly (() => PlantedBug)[] = [
  () => {
    const reported = new WeakSet<SimulatedNode>();
    const { changeNode } = writing((event, append, node) => {
      if (event.event !== "Persist" || !reported.delete(node)) append(event);
    });
    return {
      name: "persist-reported-before-the-disk",
      caughtBy: ["Restart"],
      changeNode,
      write(started, node) {
        const { sequence } = started;
        if (node.groupMember === null || sequence === null) return started;
        const { currentTerm: term, role, commitIndex, pending, log } = node.groupMember.raft;
        const count = pending.filter((write) => write.sequence <= sequence).length;
        node.record({ event: "Persist", count, term, role, lastLogIndex: log.lastIndex, commitIndex });
        reported.add(node);
        return started;
      },
    };
  },
  () => ({
    name: "line-of-a-vote-lost",
    caughtBy: ["Persist", "HandleRequestVoteResponse", "HandleAppendEntriesRequest"],
    ...writing((event, append) => {
      if (event.event !== "HandleRequestVoteRequest" || !event.granted) append(event);
    }),
  }),
  () => ({
    name: "line-of-an-append-lost",
    caughtBy: ["Persist", "HandleAppendEntriesResponse", "HandleAppendEntriesRequest", "Apply"],
    ...writing((event, append, node) => {
      const lost =
        event.event === "HandleAppendEntriesRequest" && event.entries.length > 0 && node.chance.happens(0.02);
      if (!lost) append(event);
    }),
  }),
  () => ({
    name: "line-reported-twice",
    caughtBy: ["ClientRequest"],
    ...writing((event, append) => {
      append(event);
      if (event.event === "ClientRequest") append(event);
    }),
  }),
  () => {
    const buffered = new WeakMap<SimulatedNode, TraceEvent>();
    return {
      name: "vote-reported-after-it-is-durable",
      caughtBy: ["Persist"],
      ...writing((event, append, node) => {
        const before = buffered.get(node);
        buffered.delete(node);
        if (before === undefined && event.event === "HandleRequestVoteRequest" && event.granted)
          return void buffered.set(node, event);
        append(event);
        if (before !== undefined) append(before);
      }),
    };
  },
  () => ({
    name: "clock-missing-from-replies",
    caughtBy: ["HandleAppendEntriesResponse"],
    ...withoutClock("AppendEntriesResponse"),
  }),
  () => ({
    name: "clock-missing-from-appends",
    caughtBy: ["HandleAppendEntriesRequest"],
    ...withoutClock("AppendEntriesRequest"),
  }),
  () => ({
    name: "clock-missing-from-votes",
    caughtBy: ["HandleRequestVoteResponse"],
    ...withoutClock("RequestVoteResponse"),
  }),
  () => ({
    name: "wrong-term-reported",
    caughtBy: ["StepDown", "HandleRequestVoteResponse", "HandlePreVoteResponse", "HandleAppendEntriesResponse"],
    changeEvent: (event) =>
      "messageTerm" in event && event.event.endsWith("Response") && event.messageTerm > 3
        ? { ...event, term: event.term - 1 }
        : event,
  }),
  () => ({
    name: "membership-reported-from-elsewhere",
    caughtBy: ["Apply"],
    changeEvent(event) {
      if (event.event !== "Apply" || event.configurations.length === 0) return event;
      return {
        ...event,
        configurations: event.configurations.map((reported) => ({ ...reported, voters: reported.voters.slice(0, 1) })),
      };
    },
  }),
];
