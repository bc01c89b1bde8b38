/** The clock of a leader is wrong by days for some seconds, while nodes crash. */

import { expect, test } from "vitest";
import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import { eventsAfter } from "../../../src/core/state-machine/state/events.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import type { World } from "../../../src/sim/world/world.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { expectValidResult } from "./valid-result.ts";

const day = 86_400_000;
const ttlMs = 5_000;
const createToken = (tokenId: string): Command =>
  ({ kind: "token-create", tokenId, sha256: "0".repeat(64), name: "n9", ttlMs }) as unknown as Command;
const useToken = (tokenId: string): Command =>
  ({ kind: "token-use", tokenId, sha256: "0".repeat(64), name: "n9", node: "node-9" }) as unknown as Command;

test.each([10 * day, -10 * day])(
  "tokens expire in time and events have the right date soon after a clock was wrong by %i ms",
  async (wrongMs) => {
    const answers: string[] = [];
    const dates: number[] = [];
    const ask = (world: World, sequence: number, command: Command): void => {
      const leader = leaderOf(world);
      const envelope = { client: "tokens", sequence, acknowledged: 1, command };
      leader?.enter(() =>
        leader.ask({ kind: "submit", envelope }, (attempt) => {
          const reply = attempt.kind === "replied" ? attempt.reply : undefined;
          answers.push(`${sequence} ${reply?.ok === false ? reply.code : (reply?.ok ?? attempt.kind)}`);
        }),
      );
    };
    const result = simulate({
      seed: 1,
      nodes: 3,
      seconds: 24,
      faults: [],
      thinkMs: 400,
      script: ({ world }) => {
        const at = (ms: number, act: () => void): void => void world.scheduler.after(ms, act);
        let wrong = leaderOf(world);
        at(4_000, () => (wrong = leaderOf(world))?.clock.setRate(1, wrongMs));
        at(5_000, () => ask(world, 1, createToken("early")));
        // Another node leads next. The clock of the former leader is corrected while it is down.
        at(6_000, () => {
          wrong?.crash("lost");
          wrong?.clock.setRate(1, -wrongMs);
        });
        at(9_000, () => wrong?.start());
        at(10_000, () => ask(world, 2, createToken("late")));
        at(10_000 + ttlMs - 500, () => ask(world, 3, useToken("late")));
        at(10_000 + ttlMs + 500, () => ask(world, 4, useToken("early")));
        at(18_000, () => {
          const leader = leaderOf(world);
          const state = leader?.groupMember?.state;
          if (leader === null || leader === undefined || state === undefined) return;
          const created = eventsAfter(state, 0, Infinity).events.filter(({ kind }) => kind === "token");
          // The first event has a time from the wrong clock.
          dates.push(...created.map(({ timeMs }) => Math.round((leader.clock.wallMs() - timeMs) / day)));
        });
      },
    });
    await expectValidResult(result);
    // The token has expired. After a jump of days, it has also been deleted.
    expect(answers).toEqual(["1 true", "2 true", "3 true", expect.stringMatching(/^4 (WRONG_STATE|NOT_FOUND)$/)]);
    expect(dates).toEqual([Math.round(-wrongMs / day), 0, 0]);
  },
);
