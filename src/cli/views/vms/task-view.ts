/** Tasks as answers: the state, the attempt, the exit, and the last output. */

import { UserError } from "../../../base/errors.ts";
import type { VmListResponse, VmResponse, VmView } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { formatDuration } from "../../../client/values/duration.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import { type Choice, chosenRows, type Listing, renderListing } from "../listing.ts";
import type { Tone } from "../../terminal/paint.ts";
import { printable, shortened } from "../../../client/values/printable.ts";
import { programFields, programText, capacityFields, serviceJson } from "./service-view.ts";
import { formatMebibytes } from "../../../client/values/size.ts";
import { type Cell, renderFields } from "../table.ts";
import { waitingCell } from "./vm-view.ts";
import { exitText } from "../../../client/vms/vm-details.ts";
import { whereText, detailsOf, attemptText, allowed } from "../../../client/vms/task-wait.ts";

const programWidth = 60;

/** The columns of `task list`. */
export const taskListing: Listing<VmView> = {
  what: "task",
  columns: {
    name: { cell: ({ name }) => name },
    state: { cell: stateCell },
    attempt: { cell: attemptText },
    exit: { cell: (task) => exitText(task.exit) },
    worker: { cell: ({ ownerName, ownerId }) => ownerName || ownerId || null },
    pid: { cell: ({ pid }) => pid || null, right: true },
    cpus: { cell: ({ cpus }) => cpus, right: true },
    memory: { cell: ({ memoryMib }) => formatMebibytes(memoryMib), sortBy: ({ memoryMib }) => memoryMib, right: true },
    failure: { cell: ({ failure }) => failure || null },
    uuid: { cell: ({ uuid }) => uuid },
    program: { cell: (task) => shortened(programText(detailsOf(task).run), programWidth) },
  },
  usual: () => ["name", "state", "attempt", "exit", "worker", "program"],
  filters: ["name", "state", "worker"],
};

/** Shows the tasks that match the filters and have one of `states`, if any are given. JSON contains all fields. */
export function taskList({ vms, freshness }: VmListResponse, states: readonly string[], choice: Choice = {}): Answer {
  const ofStates = states.length === 0 ? [] : [{ field: "state", values: states }];
  const shown = chosenRows(taskListing, vms, { ...choice, filter: [...ofStates, ...(choice.filter ?? [])] });
  const none =
    vms.length === 0 ? "there is no task yet: `blixard task submit -- PROGRAM`" : "no task matches the filters";
  return {
    json: { tasks: shown.map(taskJson), freshness: freshnessJson(freshness) },
    notes: [...freshnessNotes(freshness), ...(shown.length === 0 ? [none] : [])],
    text: (paint) => renderListing(taskListing, shown, choice, paint),
  };
}

export function taskStatus({ vm, freshness }: VmResponse): Answer {
  return {
    json: { ...(vm === null ? { task: null } : taskJson(vm)), freshness: freshnessJson(freshness) },
    notes: freshnessNotes(freshness),
    text: (paint) =>
      vm === null
        ? "unknown"
        : [renderFields(fieldsOf(vm), paint), ...outputLines(vm, (line) => paint("quiet", line))].join("\n"),
  };
}

/** The answer of a change. `done` says what happened to the task: "submitted". */
export function taskChanged(name: string, done: string, { vm, index }: VmResponse): Answer {
  return {
    json: { name, index, task: vm === null ? null : taskJson(vm) },
    text: () => (vm === null ? `task ${name} ${done}` : `task ${name} ${done}: ${whereText(vm)}`),
  };
}

/** Throws if the task has ended otherwise than completed. */
export function expectCompleted(task: VmView): void {
  const { state } = detailsOf(task);
  if (state === "completed") return;
  const why = task.failure || (state === "cancelled" ? "" : (exitText(task.exit) ?? ""));
  throw new UserError(
    "DRIVER_FAILED",
    `task ${task.name} ${state === "timed-out" ? "timed out" : state === "cancelled" ? "was cancelled" : "failed"}${why === "" ? "" : `: ${why}`}`,
    {
      node: task.ownerId,
      next: `See \`blixard task status ${task.name}\`, which shows the end of its output, and \`blixard task logs ${task.name}\`.`,
    },
  );
}

function taskJson(task: VmView): Record<string, unknown> {
  const { restart, attempts = 0 } = detailsOf(task);
  const { attempts: _, restart: __, observed: ___, desired: ____, ...rest } = serviceJson(task);
  return {
    ...rest,
    attempt: attempts + 1,
    attemptsAllowed: allowed(restart),
    retryBackoffMs: restart?.backoffMs ?? null,
    output: detailsOf(task).output ?? null,
  };
}

function fieldsOf(task: VmView): readonly (readonly [string, Cell])[] {
  const { run, timeoutMs, restart } = detailsOf(task);
  const retries =
    restart === undefined || restart.when === "never"
      ? null
      : `after ${formatDuration(restart.backoffMs)} and twice as long each time`;
  return [
    ["task", task.name],
    ["state", stateCell(task)],
    ["reason", task.observed === "unknown" ? waitingCell(task) : null],
    ["attempt", attemptText(task)],
    ["worker", task.ownerName || task.ownerId || null],
    ["pid", task.pid || null],
    [
      isWaiting(task) ? "waits" : "failure",
      task.failure === "" ? null : { text: task.failure, tone: isWaiting(task) ? "warning" : "bad" },
    ],
    ["ended", exitText(task.exit)],
    ...programFields(run),
    ["timeout", `${formatDuration(timeoutMs)} an attempt`],
    ["next attempt", retries],
    ...capacityFields(task),
    ["uuid", task.uuid],
    ["changed", `in log entry ${task.changedIndex}`],
  ];
}

function isWaiting(task: VmView): boolean {
  return detailsOf(task).state === "pending" && task.ownerId === "";
}

function outputLines(task: VmView, heading: (line: string) => string): readonly string[] {
  const { output = "" } = detailsOf(task);
  if (output === "") return [];
  return [
    heading("output, its end"),
    ...output
      .trimEnd()
      .split("\n")
      .map((line) => `  ${printable(line)}`),
  ];
}

function stateCell(task: VmView): Cell {
  const { state } = detailsOf(task);
  const tones: Readonly<Record<string, Tone>> = {
    completed: "good",
    running: "good",
    failed: "bad",
    "timed-out": "bad",
    cancelled: "quiet",
  };
  return { text: state, tone: tones[state] ?? "warning" };
}
