/** Runs the members of `learners.ts` that only acknowledge, all in this process. */

import { randomUUID } from "node:crypto";
import type { Configuration } from "../src/core/raft/configuration.ts";
import { Learner, type LogEnd } from "./learner.ts";

export type MembersOrder =
  /** The leader runs elsewhere. */
  | { readonly kind: "start"; readonly leader: string; readonly voters: number; readonly learners: number }
  /** Counts the members whose logs do not end like that of their leader. */
  | { readonly kind: "compare"; readonly leader: string; readonly end: LogEnd };

type Order<Kind extends MembersOrder["kind"]> = Extract<MembersOrder, { readonly kind: Kind }>;

const clusters = new Map<string, readonly Learner[]>();

async function startMembers({ leader, voters, learners }: Order<"start">): Promise<Configuration> {
  const directory = process.argv[2] ?? "";
  const started: Learner[] = [];
  for (let at = 1; at < voters + learners; at++) started.push(await Learner.start(randomUUID(), directory));
  const members = [{ id: leader, name: leader, address: "127.0.0.1:1" }, ...started.map(({ member }) => member)];
  const configuration = { voters: members.slice(0, voters), learners: members.slice(voters) };
  for (const learner of started) await learner.enter(configuration);
  clusters.set(leader, started);
  return configuration;
}

function countDifferent({ leader, end }: Order<"compare">): number {
  const members = clusters.get(leader) ?? [];
  return members.filter(({ logEnd }) => logEnd?.lastIndex !== end.lastIndex || logEnd.checksum !== end.checksum).length;
}

process.on("message", (order: MembersOrder) => {
  const answer = order.kind === "start" ? startMembers(order) : Promise.resolve(countDifferent(order));
  answer.then(
    (result) => process.send?.(result),
    (error: unknown) => {
      process.stderr.write(`${error instanceof Error ? error.stack : String(error)}\n`);
      process.exit(1);
    },
  );
});
