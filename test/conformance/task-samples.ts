/**
 * Makes test/samples/accepted/tasks and damaged versions of it, each with one false statement about an attempt of a
 * task. Run it when the format of trace lines changes: `npx tsx test/conformance/task-samples.ts`. It prints all
 * verdicts; check them before you commit.
 */

import type { Name } from "../../src/core/state-machine/model/records.ts";
import { simulate } from "../../src/sim/simulate.ts";
import { type Damage, damage, keep } from "./make-samples.ts";
import { type Line, find, insertAfter, isEvent, renumber } from "./sample-files.ts";

const damages: readonly Damage[] = [
  {
    name: "task-called-late-too-early",
    about: "a worker ends an attempt of a task before its time limit by its own clock",
    change: (files) => {
      const { line } = find(files, isEvent("TimeOutTask"));
      line["atMs"] = Number(line["atMs"]) - 300;
    },
  },
  {
    name: "task-timed-from-an-older-attempt",
    about: "the time limit of an attempt begins with the launch of the previous attempt on the same worker",
    change: (files) => {
      const { line } = find(files, (one) => one.event === "TimeOutTask" && Number(one["generation"]) > 1);
      line["generation"] = Number(line["generation"]) - 1;
    },
  },
  {
    name: "time-out-that-nobody-called",
    about: "a task is reported as timed out, although its worker had not ended it",
    change: (files) => {
      const { lines, at } = find(files, isEvent("TimeOutTask"));
      lines.splice(at, 1);
      renumber(files);
    },
  },
  {
    name: "attempt-launched-again",
    about: "an attempt of a task is started again after it has ended",
    change: (files) => {
      const { lines, at, line } = find(files, isEvent("TimeOutTask"));
      const ended = lines.findIndex((one, k) => k > at && one.event === "VmEnded" && one["uuid"] === line["uuid"]);
      const launch = lines.find(
        (one) => one.event === "LaunchVm" && one["uuid"] === line["uuid"] && one["generation"] === line["generation"],
      );
      if (ended < 0 || launch === undefined) throw new Error("an attempt was launched, and ended");
      insertAfter(lines, ended, { ...launch, clock: lines[ended]!.clock, atMs: line["atMs"] } as Line);
      renumber(files);
    },
  },
];

/**
 * Three workers with a service and with tasks that exit or hang. With this seed, both a first and a second attempt
 * exceed the time limit.
 */
const result = simulate({
  seed: 1,
  nodes: 3,
  seconds: 6,
  faults: [],
  clients: 0,
  leases: true,
  script: ({ operator }) => {
    const spec = {
      driver: "process",
      cpus: 0,
      memoryMib: 64,
      diskMib: 0,
      image: "default" as Name,
      run: { argv: ["work"] },
    } as const;
    for (let at = 0; at < 4; at += 1) {
      const task = {
        ...spec,
        name: `task/t-${at}` as Name,
        timeoutMs: 800,
        restart: { when: "on-failure", limit: 2, backoffMs: 100 },
      } as const;
      operator.enqueueCommand({ kind: "vm-create", spec: task, uuid: `uuid-t-${at}`, start: true });
    }
    operator.enqueueCommand({
      kind: "vm-create",
      spec: { ...spec, name: "service/web" as Name },
      uuid: "uuid-web",
      start: true,
    });
  },
});
await damage(keep("tasks", result, "a simulated run: tasks that complete, fail and time out, and a service"), damages);
