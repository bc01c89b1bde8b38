import { fc, test } from "@fast-check/vitest";
import { expect } from "vitest";
import { formatInvitation, invitationIn } from "../../../../src/transport/access/invitation.ts";
import { seed } from "../../../seeds.ts";

const host = fc.oneof(fc.ipV4(), fc.domain(), fc.constant("[2001:db8::1]"));
const address = fc.tuple(host, fc.integer({ min: 1, max: 65_535 })).map((parts) => parts.join(":"));
const invitation = fc.record({
  name: fc.stringMatching(/^[a-z0-9]{1,63}$/),
  addresses: fc.array(address, { minLength: 1, maxLength: 3 }),
});

test.prop([invitation], { seed })("an invitation is read as it was written", (one) => {
  expect(invitationIn(`id.secret.pin.${formatInvitation(one)}`)).toEqual(one);
});

test.prop([invitation, fc.nat()], { seed })("a cut token is refused, or has whole addresses", (one, number) => {
  const part = formatInvitation(one);
  try {
    const { name, addresses } = invitationIn(`id.secret.pin.${part.slice(0, number % part.length)}`)!;
    expect({ name, addresses }).toEqual({ ...one, addresses: one.addresses.slice(0, addresses.length) });
  } catch (error) {
    expect(error).toMatchObject({ code: "INVALID_ARGUMENT" });
  }
});

test("former tokens have no invitation", () => {
  expect(["id.secret", "id.secret.pin"].map(invitationIn)).toEqual([null, null]);
});
