import { expect, test } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import { withNodeNames } from "../../../../src/daemon/services/node-names.ts";

const id = "55296d70-6d82-418d-8a09-afea29fae030";
const unknown = "64e24916-3730-45aa-87ca-151f3622674c";
const named = (message: string) =>
  withNodeNames(new UserError("CONFLICT", message, { next: "Wait." }), () => [{ id, name: "n1", address: "a:1" }]);

test.each([
  [`${id} is not a voter`, `n1 (${id}) is not a voter`],
  [`node ${id} has not lost its lease`, `node n1 (${id}) has not lost its lease`],
])("an error names the member: %s", (message, expected) => {
  expect(named(message)).toMatchObject({ code: "CONFLICT", message: expected, place: { next: "Wait." } });
});

test.each([`worker n1 (${id}) is drained`, `node ${unknown} is not a member`, `there is no key /nodes/${id}`])(
  "an error stays as it is: %s",
  (message) => expect(named(message).message).toBe(message),
);
