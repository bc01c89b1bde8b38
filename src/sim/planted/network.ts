/** Planted bugs of the transport: messages that should not arrive at this node. */

import { seededRandom } from "../../core/raft/random.ts";
import type { RaftMessage } from "../../core/raft/message.ts";
import { configurationInForce } from "../../core/raft/state.ts";
import type { SimulatedNode } from "../node/node.ts";
import type { PlantedBug } from "./planted-bug.ts";
import { simulate } from "../simulate.ts";

interface CapturedMessage {
  readonly atMs: number;
  readonly message: RaftMessage;
  readonly clock: number;
}

const strayMessages = ["RequestVoteRequest", "RequestVoteResponse", "AppendEntriesRequest", "AppendEntriesResponse"];

/** Returns the messages of another group whose nodes have the same names. */
function otherGroup(seed: number): readonly CapturedMessage[] {
  const captured: CapturedMessage[] = [];
  const changeNode = (node: SimulatedNode): void => {
    const receive = node.receive.bind(node);
    node.receive = (message, clock) => {
      if (strayMessages.includes(message.kind)) captured.push({ atMs: node.world.scheduler.nowMs, message, clock });
      receive(message, clock);
    };
  };
  simulate({
    seed,
    nodes: 5,
    seconds: 6,
    faults: ["crash", "transfer"],
    clients: 2,
    thinkMs: 60,
    vmShare: 0,
    planted: { name: "", caughtBy: [], changeNode },
  });
  return captured;
}

/** Delivers one in a hundred messages of another group to this one. */
function deliveringStrayMessages(
  change: (message: RaftMessage) => RaftMessage,
): Required<Pick<PlantedBug, "changeNode">> {
  const random = seededRandom(4_711);
  let captured: readonly CapturedMessage[] | null = null;
  return {
    changeNode(node) {
      captured ??= otherGroup(9_973).filter(() => random.next() < 0.01);
      for (const { atMs, message, clock } of captured) {
        if (message.to === node.id) node.world.scheduler.after(atMs, () => node.receive(change(message), clock));
      }
    },
  };
}

const caughtBy = [
  "HandleRequestVoteRequest",
  "HandleRequestVoteResponse",
  "HandleAppendEntriesRequest",
  "HandleAppendEntriesResponse",
  "HandlePreVoteResponse",
];

export const plantedNetwork: readonly (() => PlantedBug)[] = [
  () => ({ name: "groups-mixed-up", caughtBy, ...deliveringStrayMessages((message) => message) }),
  () => ({
    name: "message-of-another-cluster-accepted",
    // `TRACE_GAP` counts too, because the sender of the message has no trace in this run.
    caughtBy: [...caughtBy, "TRACE_GAP"],
    ...deliveringStrayMessages((message) => ({ ...message, from: message.from.replace("00000000", "ffffffff") })),
  }),
  () => ({
    name: "message-for-another-accepted",
    caughtBy,
    after({ raft }, outputs) {
      const voters = configurationInForce(raft).configuration.voters.map(({ id }) => id);
      return outputs.flatMap((output) => {
        if (
          output.kind !== "send" ||
          output.message.kind !== "AppendEntriesResponse" ||
          output.message.matchIndex % 16 !== 7
        )
          return [output];
        const { to } = output.message;
        const other = voters.find((id) => id !== to && id !== raft.self);
        return other === undefined ? [output] : [output, { ...output, message: { ...output.message, to: other } }];
      });
    },
  }),
  () => ({
    name: "sender-not-checked",
    caughtBy,
    after({ raft }, outputs) {
      const voters = configurationInForce(raft).configuration.voters.map(({ id }) => id);
      return outputs.map((output) => {
        if (output.kind !== "send" || output.message.kind !== "RequestVoteResponse") return output;
        const { to } = output.message;
        const other = voters.find((id) => id !== to && id !== raft.self);
        return other === undefined ? output : { ...output, message: { ...output.message, from: other } };
      });
    },
  }),
];
