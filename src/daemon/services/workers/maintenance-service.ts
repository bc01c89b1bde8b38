/** Handlers for rounds of maintenance. */

import { UserError } from "../../../base/errors.ts";
import { flag, sentences, withFlags } from "../../../base/flagged-text.ts";
import { stopRefusal } from "../../../core/state-machine/model/cluster/stop-refusal.ts";
import { versionOf } from "../../../core/state-machine/state/versions.ts";
import { planDrain, type WorkloadPlan } from "../../../core/state-machine/decisions/migrations/drain-plan.ts";
import { isUp } from "../../../core/state-machine/decisions/migrations/planned-move.ts";
import { drainOf, isEmptied } from "../../../core/state-machine/model/placement/drain-record.ts";
import type { Name, NodeId } from "../../../core/state-machine/model/records.ts";
import { machineName, roundKey, runningRound } from "../../../core/state-machine/model/cluster/round-record.ts";
import type {
  RoundCommand,
  RoundMachine,
  RoundSettings,
} from "../../../core/state-machine/model/cluster/round-record.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { phrase, textOf } from "../../../core/state-machine/texts/wording.ts";
import type { MaintenancePlan, MaintenanceRequest, MaintenanceStatus } from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { needsSurvey, pendingMachines, roundWait } from "../../../core/worker/duties/round-duty.ts";
import { settingProblem } from "../../../core/worker/maintenance-slot.ts";
import { type SurveyedMember, surveyMembers, type SurveyParts } from "../cluster/member-survey.ts";
import { movePlanView, planned, type PlanParts } from "./move-plans.ts";
import { type Asked, executeAsked, memberTimeOf, readAs, type ServiceParts } from "../service-parts.ts";
import type { Text } from "../../../core/state-machine/texts/phrase.ts";
import { phraseField } from "../../../base/phrase.ts";

export type MaintenanceHandlers = Pick<
  ServiceHandlers["cluster"],
  "planMaintenance" | "startMaintenance" | "stopMaintenance" | "getMaintenance"
>;

type Parts = ServiceParts & SurveyParts & PlanParts & { readonly resolveNode: (node: string) => NodeId };

const defaultStepTimeoutMs = 1_800_000;
const namedLimit = 20;

export function maintenanceHandlers(parts: Parts): MaintenanceHandlers {
  const prepare = async (context: CallContext): Promise<void> => {
    await readAs(parts, { consistent: true }, context);
  };
  const execute = async (asked: Asked, command: RoundCommand, context: CallContext) => {
    await executeAsked(parts, asked, command, context);
    return statusOf(parts, false, context);
  };
  return {
    async planMaintenance(asked, context) {
      await prepare(context);
      return (await planOf(parts, asked, context)).plan;
    },
    async startMaintenance(asked, context) {
      await prepare(context);
      const { plan, machines } = await planOf(parts, asked, context);
      // If a round is running, let the state machine decide: only it can tell a second round from a repeated request.
      const [problem] = runningRound(parts.groupMember.state) === undefined ? plan.problems : [];
      if (problem !== undefined)
        throw new UserError("WRONG_STATE", problem, {
          next: sentences("Nothing was changed.", withFlags`${flag("dry-run")} shows the whole plan.`),
        });
      return execute(asked, { kind: "maintenance-begin", settings: settingsOf(asked), machines }, context);
    },
    async stopMaintenance(asked, context) {
      await prepare(context);
      return execute(asked, { kind: "maintenance-stop" }, context);
    },
    async getMaintenance({ read, withWait }, context) {
      return { freshness: await readAs(parts, read, context), ...(await statusOf(parts, withWait, context)) };
    },
  };
}

function settingsOf({ run, reboot, ifNotLive, stepTimeoutMs }: MaintenanceRequest): RoundSettings {
  const fallback = (["restart", "shutdown", "stop"] as const).find((one) => one === (ifNotLive || "stop"));
  if (fallback === undefined)
    throw new UserError("INVALID_ARGUMENT", `if_not_live cannot be ${JSON.stringify(ifNotLive.slice(0, 40))}`, {
      next: "Give restart, shutdown or stop.",
    });
  if (run === "" && !reboot)
    throw new UserError("INVALID_ARGUMENT", "the round has nothing to do", {
      next: withFlags`Give ${flag("run")}, ${flag("reboot")}, or both.`,
    });
  return { ...(run !== "" && { run }), reboot, fallback, stepTimeoutMs: stepTimeoutMs || defaultStepTimeoutMs };
}

async function planOf(parts: Parts, asked: MaintenanceRequest, context: CallContext) {
  const { state, raft } = parts.groupMember;
  const settings = settingsOf(asked);
  const only = asked.only.map(parts.resolveNode);
  const survey = await surveyMembers(parts, memberTimeOf(context));
  const chosen = survey.filter(({ id }) => only.length === 0 || only.includes(id));
  const all = chosen.map(({ id, name }): RoundMachine => ({ node: id, name: name as Name }));
  const machines = pendingMachines(state, { machines: all, done: [] }, raft.leader);
  const problems: Text[] = runningRound(state) === undefined ? [] : [phrase("round-running")];
  const plans: WorkloadPlan[] = [];
  const slots = [] as MaintenancePlan["turns"][number][];
  for (const [at, { node, name }] of machines.entries()) {
    const worker = state.workers.get(node);
    const own = isEmptied(worker) ? drainOf(worker) : undefined;
    const avoidsRestartOn = (other: NodeId): boolean => machines.slice(at).some((later) => later.node === other);
    const drain = own ?? { by: "maintenance", fallback: settings.fallback };
    const moves = await planned(parts, planDrain(state, node, drain, { avoidsRestartOn }));
    plans.push(...moves.filter(({ action, waits }) => action !== "stay" || waits !== undefined));
    const unprotected = settings.reboot ? unprotectedWithout(state, node, moves) : [];
    slots.push({ name, unprotected: unprotected.slice(0, namedLimit), unprotectedCount: unprotected.length });
    problems.push(...memberProblems(survey, node, settings), ...moves.flatMap((move) => moveProblems(move, settings)));
  }
  const named = problems.slice(0, namedLimit);
  const plan: MaintenancePlan = {
    turns: slots,
    moves: movePlanView(state, plans),
    problems: named.map((problem) => textOf(problem)),
    problemPhrases: named.map(phraseField),
  };
  return { plan, machines };
}

function memberProblems(survey: readonly SurveyedMember[], node: NodeId, settings: RoundSettings): readonly Text[] {
  const { name = node, status = null, failure = null } = survey.find(({ id }) => id === node) ?? {};
  if (status === null) return [phrase("round-member-silent", name, String(failure))];
  // Report only permanent blockers. The maintenance round waits for temporary ones to clear.
  const refusal = stopRefusal(survey, node, new Map());
  return [settingProblem(name, settings, status) ?? [], refusal?.passing === false ? refusal.message : []].flat();
}

function moveProblems({ action, reason }: WorkloadPlan, { fallback }: RoundSettings): readonly Text[] {
  return action === "blocked" ? [phrase("round-move-blocked", String(reason), fallback)] : [];
}

/** Returns the running VMs whose replica is on `node` during its reboot, including those that swap sides. */
function unprotectedWithout(state: ReplicatedState, node: NodeId, moves: readonly WorkloadPlan[]): readonly string[] {
  const names = [...state.replicaHolders].flatMap(([uuid, keeper]) => {
    const vm = getVmByUuid(state, uuid);
    const isSwapped = moves.some((move) => move.vm.uuid === uuid && move.to === keeper);
    return vm !== undefined && isUp(vm) && (keeper === node || isSwapped) ? [vm.spec.name] : [];
  });
  return names.sort();
}

async function statusOf(parts: Parts, withWait: boolean, context: CallContext): Promise<Init<MaintenanceStatus>> {
  const running = runningRound(parts.groupMember.state);
  const survey =
    withWait && running !== undefined && needsSurvey(running) ? await surveyMembers(parts, memberTimeOf(context)) : [];
  const { state, raft } = parts.groupMember;
  const round = state.rounds.get(roundKey);
  if (round === undefined) return { state: "none" };
  const { sinceIndex, settings, done, turn, end } = round;
  const pending = pendingMachines(state, round, raft.leader).filter(({ node }) => node !== turn?.node);
  const order = [...done, ...(turn === undefined ? [] : [turn.node]), ...pending.map(({ node }) => node)];
  const machines = order.map((node) => ({
    node,
    name: machineName(round, node),
    step: done.includes(node) ? "done" : node === turn?.node ? turn.step : "pending",
    isDrained: drainOf(state.workers.get(node))?.by === "maintenance",
  }));
  const waits = withWait && round === running ? roundWait({ state, round, leader: raft.leader, survey }) : null;
  const { run = "", reboot, fallback: ifNotLive } = settings;
  const outcome = { state: end?.outcome ?? "running", reason: end?.reason ?? "" };
  const version = versionOf(state, "maintenance round", "") ?? "";
  return { round: sinceIndex, version, ...outcome, run, reboot, ifNotLive, machines, waits: waits ?? "" };
}
