import { expect, test } from "vitest";
import { membersToAsk } from "../../../../src/node/membership/removal-check.ts";
import type { Configuration } from "../../../../src/raft/configuration.ts";

const member = (id: string) => ({ id, name: id, address: `${id}:7001` });
const configuration = (voters: string[], learners: string[] = []) => ({
  voters: voters.map(member),
  learners: learners.map(member),
});
const asked = (leader: string | null, ...known: Configuration[]) =>
  membersToAsk(known, "n1", leader).map(({ id }) => id);

test("a node also asks the members that only its log names, because its committed state can be older", () => {
  expect(asked(null, configuration(["n1"]), configuration(["n1", "n2"], ["n3"]))).toEqual(["n2", "n3"]);
});

test("a node asks each member once", () => {
  expect(asked(null, configuration(["n1", "n2"]), configuration(["n2", "n3"]))).toEqual(["n2", "n3"]);
});

test("a member that still has its leader asks only voters", () => {
  expect(asked("n2", configuration(["n2"], ["n1", "n3"]))).toEqual(["n2"]);
  expect(asked("n2", configuration(["n2"], ["n3"]))).toEqual(["n2", "n3"]);
});
