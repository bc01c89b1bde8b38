/** The sessions by which the input of a user of projects reaches a guest (row Y8). */

import { expect, test } from "vitest";
import { ProjectScope } from "../../../../../src/daemon/services/projects/project-scope.ts";
import { vmRules } from "../../../../../src/daemon/services/projects/vm-rules.ts";
import { StateLog } from "../../../core/state-machine/state-log.ts";

/** Returns the session that the handler gets. */
function sessionOf(call: "exec" | "vnc" | "ssh" | "feed", number: number, session: string): string {
  const user = { kind: "user", name: "anna", role: "operator", number, projects: ["shop"] } as const;
  const scope = ProjectScope.of({ state: StateLog.started(7).state }, user);
  const pass = (request: { readonly session: string }): string => request.session;
  return vmRules[call]?.({ session } as never, { scope, pass } as never) as unknown as string;
}

test("input reaches the sessions of the same user, also through a second daemon, and no others", () => {
  const own = sessionOf("feed", 1, "id");
  for (const call of ["exec", "vnc", "ssh"] as const) expect(sessionOf(call, 1, "id")).toBe(own);
  expect(sessionOf("feed", 1, own)).toBe(own);
  expect(["id", sessionOf("feed", 12, "id"), sessionOf("feed", 12, own)]).not.toContain(own);
  expect(sessionOf("exec", 1, "")).toBe("");
});
