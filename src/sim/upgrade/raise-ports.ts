/** Connects the daemon's `LevelRaise` to a simulated node, which may crash after each step. */

import type { NodeId } from "../../core/raft/message.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { LevelRaiseOptions } from "../../core/loops/level-raise.ts";
import type { Pending } from "../../core/loops/ports.ts";
import { shellPorts } from "../node/shell-ports.ts";
import { pending } from "../node/virtual-timers.ts";
import type { UpgradedNode } from "./upgraded-node.ts";

export function raisePorts(node: UpgradedNode, groupMember: GroupMember): LevelRaiseOptions {
  const { self, sessionId, requests, log } = shellPorts(node, "raise");
  let sessions = 0;
  return {
    self,
    groupMember,
    log,
    config: { newestLevel: node.most, raiseLevelAfterMs: Infinity },
    requests: {
      attemptHere(question, timeoutMs) {
        node.upgrade.reached("confirmed", node);
        const attempt = requests.attemptHere(question, timeoutMs);
        node.upgrade.reached("proposed", node);
        return attempt;
      },
    },
    envelopeOf: (command) => ({ client: `${sessionId}-${++sessions}`, sequence: 1, acknowledged: 1, command }),
    program: () => programOf(node),
    contact: (member) => contactOf(node, member),
    carryOut({ level }) {
      node.upgrade.reached("begun", node);
      return pending(node, (done) => node.writeFence(level, done));
    },
    ask: (member, { level }, timeoutMs) => askForFence(node, member, level, timeoutMs),
    wallClock: () => node.clock.wallMs(),
  };
}

function programOf({ most }: UpgradedNode): ReturnType<LevelRaiseOptions["program"]> {
  return { most, held: 0, sinceMs: 0 };
}

/** A broken connection is noticed only when nothing has been received for some time. */
export function contactOf(node: UpgradedNode, member: NodeId): ReturnType<LevelRaiseOptions["contact"]> {
  const raft = node.groupMember?.raft;
  if (member === node.id || raft === undefined) return { program: programOf(node), lostMs: 0 };
  const other = node.upgrade.nodes.get(member);
  const silentMs = raft.nowMs - (raft.progress.get(member)?.heardMs ?? -Infinity);
  return {
    program: other === undefined ? null : programOf(other),
    lostMs: silentMs <= raft.options.electionTimeoutMs ? 0 : silentMs,
  };
}

function askForFence(node: UpgradedNode, id: NodeId, level: number, timeoutMs: number): Pending<void> {
  const { incarnation, upgrade } = node;
  const { network, planted } = node.world;
  return pending(node, (done, failed) => {
    if (planted?.raisesWithoutFence === true) return done();
    node.later(timeoutMs, () => failed("no answer"));
    const confirm = (): void => network.carry(id, node.id, () => node.runInIncarnation(incarnation, done));
    network.carry(node.id, id, () => {
      const member = upgrade.nodes.get(id);
      member?.enter(() => member.writeFence(level, confirm));
    });
  });
}
