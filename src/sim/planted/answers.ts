/** Planted bugs in the answers to writes of clients. */

import { decodeEnvelope } from "../../core/state-machine/envelope.ts";
import { kvGet } from "../../core/state-machine/state/query.ts";
import type { Output, GroupMember } from "../../core/member/group-member.ts";
import type { PlantedBug } from "./planted-bug.ts";

/** Returns the answer to a put as if it were the next entry to apply. */
function guessedReply(groupMember: GroupMember, id: number, payload: Uint8Array): Output[] {
  const envelope = decodeEnvelope(payload);
  if ("refused" in envelope || envelope.command.kind !== "kv-put") return [];
  const version = (kvGet(groupMember.state, envelope.command.key)?.version ?? 0) + 1;
  return [{ kind: "replied", id, reply: { ok: true, index: groupMember.raft.log.lastIndex, value: { version } } }];
}

export const plantedAnswers: readonly (() => PlantedBug)[] = [
  () => ({
    name: "acknowledged-before-the-commit",
    caughtBy: ["linearizability"],
    after(groupMember, outputs, event) {
      if (event.kind !== "propose" || groupMember.raft.role !== "Leader") return outputs;
      return [...outputs, ...event.proposals.flatMap(({ id, payload }) => guessedReply(groupMember, id, payload))];
    },
  }),
  () => {
    const open = new WeakMap<GroupMember, Map<number, Uint8Array>>();
    return {
      name: "lost-request-reported-as-done",
      caughtBy: ["linearizability"],
      after(groupMember, outputs, event) {
        const payloads = open.get(groupMember) ?? new Map<number, Uint8Array>();
        open.set(groupMember, payloads);
        if (event.kind === "propose") for (const { id, payload } of event.proposals) payloads.set(id, payload);
        return outputs.flatMap((output) => {
          const payload = output.kind === "lost" ? payloads.get(output.id) : undefined;
          const guessed =
            output.kind !== "lost" || payload === undefined ? [] : guessedReply(groupMember, output.id, payload);
          return guessed.length > 0 ? guessed : [output];
        });
      },
    };
  },
  () => ({
    name: "replies-exchanged",
    caughtBy: ["linearizability"],
    after(_groupMember, outputs) {
      const replied = outputs.filter((output) => output.kind === "replied" && output.reply.ok);
      const [one, other] = replied;
      if (one?.kind !== "replied" || other?.kind !== "replied") return outputs;
      return outputs.map((output) =>
        output === one ? { ...one, reply: other.reply } : output === other ? { ...other, reply: one.reply } : output,
      );
    },
  }),
  () => ({
    name: "retried-as-another-request",
    caughtBy: ["linearizability"],
    changeNode(node) {
      const ask = node.ask.bind(node);
      let count = 0;
      node.ask = (question, done) => {
        if (question.kind !== "submit" || !question.envelope.client.startsWith("client")) return ask(question, done);
        const client = `${question.envelope.client}-${node.member.name}-${node.incarnation}-${(count += 1)}`;
        ask({ ...question, envelope: { ...question.envelope, client } }, done);
      };
    },
  }),
];
