/** Each check of `npm run chaos -- --operator` can fail. */

import { expect, test } from "vitest";
import type { GroupStatus } from "../../../src/transport/messages.generated.ts";
import { commandProblem, digestProblem, loggedErrors, vmProblem } from "../../chaos/operator-checks.ts";

const refusal = (code: string): string => `error: it is refused\n  code   ${code}`;

test.for([
  ["vm stop web", 6, refusal("WRONG_STATE"), false, null],
  ["vm status web", 3, refusal("NOT_FOUND"), true, null],
  ["cluster health", 1, "", false, null],
  ["vm list", 4, refusal("NO_LEADER"), true, "fails although the cluster has a quorum"],
  ["vm stop web", 1, "", false, "ends with 1 and no code"],
  ["vm stop web", 1, refusal("ODD"), false, "ends with the unknown code ODD"],
  ["vm stop web", 1, "Error: x\n    at run (stop.ts:1:2)", false, "shows an internal error (at run (stop.ts:1:2)"],
  ["vm stop web", 0, "VM undefined is stopping", false, "shows an internal error (undefined)"],
] as const)("`%s` with status %i and %j", ([line, status, stderr, mustSucceed, problem]) => {
  expect(commandProblem(line.split(" "), { status, stderr, stdout: "" }, mustSucceed)).toBe(problem);
});

const running = { name: "web", desired: "running", observed: "running", failure: null, exit: null, advice: "" };

test.for([
  [{}, 1, null],
  [{ observed: "waiting", waiting: "waits for room" }, 0, null],
  [{ observed: "failed", failure: "it has crashed" }, 0, null],
  [{ observed: "pending", desired: "stopped" }, 0, null],
  [{ observed: "pending" }, 0, "does not say why"],
  [{}, 0, "has 0 guests"],
  [{}, 2, "has 2 guests"],
  [{ observed: "stopped", desired: "stopped" }, 1, "has 1 guests"],
  [{ observed: "starting" }, 0, "does not say why"],
  [{ move: { to: "n2" } }, 1, "its move does not end"],
  [{ secondCopy: { state: "copying" } }, 1, "its replica is copying"],
] as const)("a VM with %j and %i guests", ([changes, guests, problem]) => {
  expect(vmProblem({ ...running, ...changes }, guests)?.split(", and ")[1] ?? null).toBe(problem);
});

test("errors and stack traces in the log of a daemon are found", () => {
  const lines = ['{"level":"error"}', '{"level":"warn","error":"Error: x\\n    at run"}', "    at run (a.js:1:2)"];
  expect(loggedErrors(['{"level":"warn"}', ...lines].join("\n"))).toEqual(lines);
});

test("digests are compared within each group", () => {
  const status = (group: string, digest: string) => ({ group, digest, appliedIndex: 7 }) as GroupStatus;
  expect(digestProblem([status("meta", "a"), status("shard-1", "b"), status("meta", "a")])).toBeNull();
  expect(digestProblem([status("meta", "a"), status("meta", "b")])).toMatch(/meta differ: a at 7, b at 7/);
});
