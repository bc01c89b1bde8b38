/** When nodes get keys, and which of them get the seal key, which opens the private key of the authority. */

import { expect, test } from "vitest";
import { Certificates, type CertificatesOptions } from "../../../../src/daemon/membership/certificates.ts";
import { TestMember, logOf, member, voters } from "../../core/raft/member.ts";

test("only a voter gets the seal key, and only when all connections are encrypted", async () => {
  const configuration = { ...voters("a", "b"), learners: [member("c")] };
  const applied = { index: 1, term: 1, configuration, configurationIndex: 1 };
  const { raft } = new TestMember("a", { entries: logOf(configuration), applied });
  const sealKey = Buffer.alloc(32, 1);
  const answerTo = (from: string, isClosed: boolean) => {
    const options = { groupMember: { raft }, keys: { isClosed, sealKey } } as unknown as CertificatesOptions;
    return new Certificates(options).answer(from, { kind: "seal-key" });
  };
  expect(await answerTo("b", true)).toEqual({ sealKey: sealKey.toString("base64") });
  for (const refused of [answerTo("b", false), answerTo("c", true), answerTo("x", true)])
    expect(await refused).toEqual({ sealKey: null });
});
