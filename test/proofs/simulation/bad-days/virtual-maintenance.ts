/** Rounds of maintenance on a simulated node. Its reboot is a power cut, so it must not cost the cluster its leader. */

import { surveyMembers, type SurveyParts } from "../../../../src/daemon/services/cluster/member-survey.ts";
import { RoundLoop } from "../../../../src/core/loops/round-loop.ts";
import type { SimulatedNode } from "../../../../src/sim/node/node.ts";
import { shellPorts } from "../../../../src/sim/node/shell-ports.ts";
import { leaderOf } from "../../../../src/sim/world/operator.ts";
import { recordProblem } from "../../../../src/sim/world/world.ts";

const everyMs = 100;
const answerMs = 500;
const shutdownMs = 200;
/** Longer than an election. */
const bootMs = 2_500;

export function startRounds(node: SimulatedNode, parts: SurveyParts): RoundLoop {
  const { groupMember } = parts;
  const { incarnation } = node;
  const leases = node.parts!.leases!;
  const loop = new RoundLoop({
    ...shellPorts(node, "round"),
    state: () => groupMember.state,
    leadingTerm: () => (groupMember.raft.role === "Leader" ? groupMember.raft.currentTerm : null),
    boot: String(incarnation),
    settings: () => ({ maintenanceRun: false, rebootCommand: "reboot" }),
    hasLease: () => leases.mayRun(),
    departures: leases.departures,
    commands: { start: () => reboot(node), stateOf: () => ({ kind: "running" }), isBusy: () => false },
    // A process that has ended gets no answer.
    survey: async () => {
      const survey = await surveyMembers(parts, answerMs);
      return node.state === "up" && node.incarnation === incarnation ? survey : new Promise<never>(() => {});
    },
  });
  node.every(everyMs, everyMs, () => loop.passTime());
  return loop;
}

function reboot(node: SimulatedNode): void {
  const { world } = node;
  world.scheduler.after(shutdownMs, () => node.crash("torn"));
  world.scheduler.after(shutdownMs + bootMs, () => {
    if (leaderOf(world) === undefined) recordProblem(world, `the reboot of ${node.member.name} has cost the leader`);
    node.start();
  });
}
