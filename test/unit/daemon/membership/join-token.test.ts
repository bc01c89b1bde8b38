/** The forms of join tokens: with the pin of an authority, and without, as the first release makes them. */

import { expect, test } from "vitest";
import { newToken, useOfToken } from "../../../../src/daemon/membership/join-token.ts";
import { pinOf } from "../../../../src/transport/access/invitation.ts";
import { StateLog } from "../../core/state-machine/state-log.ts";

const joiner = { id: "n2", name: "two", address: "two:1" };
const pin = "ab".repeat(32);

test.each([pin, null])("a token with the pin %s names it, and admits a node without a key at level 1", (given) => {
  const log = StateLog.started();
  const { token, command } = newToken("two", 60_000, given);
  log.accept(command);
  expect(pinOf(token)).toBe(given);
  expect(log.accept(useOfToken(token, joiner, undefined))).toEqual({ clusterId: "cluster-1" });
});

test("the use of a token carries the key that the node has proved", () => {
  expect(useOfToken("id.secret", joiner, pin)).toMatchObject({ publicKey: pin });
});

test.each([
  "",
  "id",
  "id.",
  ".secret",
  ...[42, 44].map((length) => `id.secret.${"a".repeat(length)}`),
  `id.secret.${"a".repeat(43)}.more`,
])("%j is malformed", (token) => {
  expect(() => pinOf(token)).toThrow("the join token is malformed");
});
