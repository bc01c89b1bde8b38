/** The content of the page about rounds of maintenance. */

import type { RoundStep } from "../../core/state-machine/model/cluster/round-record.ts";
import type {
  MaintainedMachine,
  MaintenancePlan,
  MaintenanceStatus,
  PlannedMove,
} from "../../transport/messages.generated.ts";
import type { RoundData, RoundPlan } from "../cluster-data.ts";
import type { State, Tone } from "../page-data.ts";
import { asSentence, counted, listed } from "../sentence.ts";
import { inOwnWords } from "../../core/state-machine/texts/phrase-match.ts";
import type { OwnWordings } from "../../core/state-machine/texts/wording.ts";

const mostMoves = 20;

const stepWords: Readonly<Record<RoundStep, string>> = {
  drain: "moving its VMs away",
  drained: "checking that the cluster can spare it",
  run: "starting the command",
  running: "running the command",
  ran: "checking that the cluster can spare it",
  reboot: "starting the reboot",
  rebooting: "rebooting",
  resync: "syncing its replicas",
  return: "moving its VMs back",
};

export function roundData(status: MaintenanceStatus): RoundData {
  const { state, run, reboot, machines } = status;
  const isRunning = state === "running";
  const steps = [...(run === "" ? [] : [`runs the command ${run}`]), ...(reboot ? ["reboots"] : [])];
  return {
    isRunning,
    version: status.version,
    state: state === "none" ? null : roundState(status),
    what: state === "none" ? "" : `Each machine ${steps.join(" and then ")}`,
    machines: machines.map((machine) => {
      return {
        name: machine.name,
        nodeId: machine.node,
        state: machineState(machine, status),
        isLeftDrained: !isRunning && machine.isDrained,
      };
    }),
  };
}

function roundState({ state, reason, machines }: MaintenanceStatus): State {
  const done = machines.filter(({ step }) => step === "done").length;
  const progress = `${done} of ${counted(machines.length, "machine")} done`;
  if (state === "running") return { word: `A round is in progress: ${progress}`, tone: "wait", reason: "" };
  if (state === "done") return { word: `The last round is complete: ${progress}`, tone: "good", reason: "" };
  const word = `The last round ${state === "failed" ? "has" : "was"} ${state}: ${progress}`;
  const names = machines.map(({ name }) => name);
  return { word, tone: state === "failed" ? "bad" : "", reason: asSentence(reason, names) };
}

function machineState({ name, step, isDrained }: MaintainedMachine, round: MaintenanceStatus): State {
  if (step === "done") return { word: "done", tone: "good", reason: "" };
  const doing = stepWords[step as RoundStep] ?? step;
  if (round.state !== "running") {
    if (step === "pending") return { word: "not begun", tone: "", reason: "" };
    return { word: `ended while ${doing}`, tone: isDrained ? "bad" : "", reason: isDrained ? "It stays drained." : "" };
  }
  const isNext = round.machines.find((machine) => machine.step !== "done")?.name === name;
  const reason = isNext ? round.waits : "";
  return step === "pending"
    ? { word: isNext ? "next" : "waiting", tone: "", reason }
    : { word: doing, tone: "wait", reason };
}

export function roundPlan({ turns, moves, problems, problemPhrases }: MaintenancePlan): RoundPlan {
  const order = turns.map(({ name }) => name);
  const { moves: all = [], omitted = 0 } = moves ?? {};
  const more = Math.max(0, all.length - mostMoves) + omitted;
  const unprotected = turns.flatMap(({ name, unprotected: vms, unprotectedCount }) => {
    const which = unprotectedCount > vms.length ? counted(unprotectedCount, "VM") : listed(vms);
    return vms.length === 0 ? [] : [`Without a replica while ${name} reboots: ${which}.`];
  });
  // Put live migrations last, so that the more disruptive actions are visible.
  const sorted = all.toSorted((one, other) => Number(one.action === "live") - Number(other.action === "live"));
  return {
    order,
    moves: sorted.slice(0, mostMoves).map((move) => ({ name: move.name, state: moveState(move) })),
    notes: [...(more === 0 ? [] : [`The plan has ${counted(more, "further move")}.`]), ...unprotected],
    problems: problems.map((problem, at) => asSentence(inOwnWords(problem, problemPhrases[at], ownWordings), order)),
  };
}

/** Replaces the daemon's advice, which names flags, by texts that refer to the fields of the dialog. */
const ownWordings: OwnWordings = {
  "round-move-blocked": (why) => `${why}; stop it, or choose above what happens to it`,
  "round-member-silent": (member, why) => `${member} does not answer: ${why}; start it, or leave it out`,
};

function moveState({ action, from, to, reason, waits }: PlannedMove): State {
  const known: Readonly<Record<string, readonly [string, Tone]>> = {
    live: [`moves live from ${from} to ${to}`, "good"],
    restart: [`restarts on ${to}`, "wait"],
    offline: [`moves from ${from} to ${to}`, ""],
    shutdown: [`shuts down with ${from}`, "wait"],
    blocked: [`cannot leave ${from}`, "bad"],
  };
  const [word, tone] = known[action] ?? [`stays on ${from}`, ""];
  // The reason of a blocked move is among the problems.
  return { word, tone, reason: action === "blocked" ? "" : waits || reason };
}
