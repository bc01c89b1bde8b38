/**
 * The golden log of level 3: the logs of the first release, and logs that need level 3, applied by a cluster that
 * begins at level 3 or is raised to it in the middle. `third-level.jsonl.br` has one line for each log.
 *
 * Run as a program, this file writes the golden log with the current code. Level 3 was released with blixard 0.2.0, so
 * the log must not change.
 */

import { pathToFileURL } from "node:url";
import { decodeEnvelope, encodeEnvelope } from "../../src/core/state-machine/envelope.ts";
import type { Command, Envelope } from "../../src/core/state-machine/model/commands.ts";
import { digest } from "../../src/core/state-machine/state/state.ts";
import { GoldenPlayer, goldenLogOf, writeLines, type Step } from "./golden-log.ts";
import { LogWriter } from "./log-writer.ts";
import { atLevel, firstLogs, machine, raisedInMiddle } from "./second-level.ts";

/** The results of one log at level 3. */
export interface ThirdLevelLog {
  /** The first `digits` characters of the digest after each step, which suffice to find the first step that differs. */
  readonly steps: string;
  /** The digest of the final state. */
  readonly digest: string;
  /** The same digest if the cluster begins at level 2 and is raised in the middle of the log. */
  readonly raised: string;
}

export const digits = 4;
export const thirdLevelLog = goldenLogOf("third-level");

const sha256 = "a".repeat(64);
const put = (value: string): Command => ({ kind: "kv-put", key: "/a", value });
const token = (tokenId: string): Command =>
  ({ kind: "token-create", tokenId, sha256, name: "n2", ttlMs: 60_000 }) as unknown as Command;
const useOf = (tokenId: string): Command =>
  ({ kind: "token-use", tokenId, sha256, name: "n2", node: `node-${tokenId}` }) as unknown as Command;

function request(client: string, sequence: number, command: Command, more: Partial<Envelope> = {}): Envelope {
  return { client, sequence, acknowledged: 1, command, ...more };
}

const scenarios: Readonly<Record<string, (log: LogWriter) => void>> = {
  "request ids are used again, for the same request and for others": (log) => {
    const operations: readonly Command[] = [
      put("one"),
      put("two"),
      put("x".repeat(200)),
      put("é"),
      { kind: "kv-put-if-absent", key: "/a", value: "one" },
      { kind: "kv-cas", key: "/a", value: "three", ifVersion: 4 },
      { kind: "kv-delete", key: "/a", ifVersion: 5 },
      { kind: "kv-batch", operations: [{ kind: "kv-delete", key: "/b" }] },
      token("t"),
    ];
    for (const [index, command] of operations.entries())
      log.send(request("c", index + 1, command, index < 7 ? {} : { request: index }));
    log.restart();
    for (const sequence of operations.keys()) {
      log.send(request("c", sequence + 1, put("two"), { opened: 1 }));
      log.send(request("c", sequence + 1, token("u"), { request: 8 }));
    }
  },
  "the clocks of leaders are wrong": (log) => {
    const startMs = log.timeMs;
    for (const [position, aheadMs] of [0, 864_000_000, 0, 500, -9_000, -864_000_000, 30_000, 0].entries()) {
      log.timeMs = startMs + position * 20_000 + aheadMs;
      log.run(token(`t${position}`), useOf(`t${position}`), token(`late${position}`));
      log.push(({ index }) => ({ step: "leader", index, timeMs: 0, term: position + 1, leader: "n1" }));
      for (let former = 0; former < position; former += 1) log.run(useOf(`late${former}`));
      log.restart();
    }
  },
  "programs that write once displace each other": (log) => {
    for (const sequence of [1, 2]) log.send(request("seldom", sequence, put("v")));
    log.series(10_010, put("#"));
    log.restart();
    log.send(request("seldom", 2, put("v"), { opened: 2 }));
    log.send(request("seldom", 3, put("w"), { acknowledged: 3 }));
    log.send(request("s0-1", 1, put("1"), { opened: 2 }));
    log.send(request("s0-1", 2, put("2"), { acknowledged: 2 }));
  },
};

/** Returns the logs of a cluster that begins at `level`, which is 2 or 3. */
export function logsAt(level: number): readonly (readonly Step[])[] {
  const own = Object.entries(scenarios).map(([title, write]): readonly Step[] => {
    const log = new LogWriter({ encodeEnvelope, decodeEnvelope });
    log.run({ kind: "cluster-init", clusterId: "cluster-1", level });
    write(log);
    return [{ step: "log", title }, ...log.steps];
  });
  return [...firstLogs().map((log) => atLevel(log, level)), ...own];
}

export function thirdLevelPlayer(): GoldenPlayer {
  return new GoldenPlayer({ ...machine, apply: (state, entry) => machine.apply(state, entry, 3) });
}

/** Applies a log at level 3. `second` is the same log from `logsAt(2)`, `third` the one from `logsAt(3)`. */
export function play(second: readonly Step[], third: readonly Step[]): ThirdLevelLog {
  const player = thirdLevelPlayer();
  const raised = thirdLevelPlayer();
  let steps = "";
  for (const step of third) {
    player.play(step);
    steps += digest(player.state).slice(0, digits);
  }
  for (const step of raisedInMiddle(second, 3)) raised.play(step);
  return { steps, digest: digest(player.state), raised: digest(raised.state) };
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) {
  const second = logsAt(2);
  writeLines(
    thirdLevelLog,
    logsAt(3).map((log, index) => play(second[index] ?? [], log)),
  );
}
