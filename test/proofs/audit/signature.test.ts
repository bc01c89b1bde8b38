/** blixard and the OpenSSL commands of the manual accept and refuse the same exports. */

import { createHash, sign } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterAll, expect, test } from "vitest";
import { readExport } from "../../../src/audit/export-reader.ts";
import { parseFingerprint, signedText } from "../../../src/audit/signature.ts";
import { UserError } from "../../../src/base/errors.ts";
import { createKeyPair, uriOf } from "../../../src/transport/tls/certificate.ts";
import { certifyOwnKey } from "../../../src/transport/tls/certificate-writer.ts";
import { skipWithout } from "../../optional-programs.ts";
import { checkWithOpenssl } from "../../unit/audit/openssl-check.ts";
import {
  clusterId,
  hashedAgain,
  type ParsedRecord,
  SampleAuthority,
  sampleHead,
  sampleLines,
  sampleText,
  signed,
  signedMs,
  signingNode,
} from "../../unit/audit/sample-export.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-signature-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

const authority = new SampleAuthority();
const other = new SampleAuthority();
const key = authority.issue();
const text = sampleText({ lines: sampleLines.slice(0, 20) });
const good = signed(text, key);
const signers = [authority.fingerprint];

function saved(content: string | Buffer): string {
  const path = join(scratch, "export.jsonl");
  writeFileSync(path, content);
  return path;
}

test("an export passes with the fingerprint of its time, although its certificate has expired since", () => {
  expect(Date.parse(key.certificate.validTo)).toBeLessThan(Date.now());
  expect(readExport(saved(good), { signers: [other.fingerprint, ...signers] })).toMatchObject({
    signer: { node: signingNode, fingerprint: authority.fingerprint, isTrusted: true },
    lines: 20,
    events: 2,
  });
});

test("OpenSSL accepts it, too", (context) => {
  skipWithout(context, "openssl");
  expect(checkWithOpenssl(saved(good), authority.fingerprint)).toEqual({
    isAccepted: true,
    output: expect.stringMatching(/Verified OK\n$/),
  });
});

test("without a fingerprint, no signer is trusted", () => {
  expect(readExport(saved(signed(text, other.issue()))).signer).toMatchObject({ isTrusted: false });
});

const withoutLast = (content: string, lines: number): string =>
  `${content
    .split("\n")
    .slice(0, -1 - lines)
    .join("\n")}\n`;
const eventAt = (records: ParsedRecord[]): number => records.findIndex(({ kind }) => kind === "event");
const changedUser = hashedAgain(good, (records) => (records[eventAt(records)]!.body.by = "bob"));
const sha256 = (content: string): string => createHash("sha256").update(content).digest("hex");
const withSignature = (content: string, fields: object): string =>
  hashedAgain(content, (records) => Object.assign(records.at(-1)!.body, fields));

function selfSigned(kind: "node" | "user"): string {
  const pair = createKeyPair();
  const certificate = certifyOwnKey(uriOf(clusterId, { kind, id: signingNode }), pair, signedMs);
  return signed(text, { privateKey: pair.privateKey, certificate, authority: authority.certificate });
}

const refused: readonly (readonly [what: string, content: string, code: string, message: string])[] = [
  ["cut in its lines", withoutLast(good, 5), "TRACE_TORN_TAIL", "before its end record"],
  ["cut before its signature", text, "TRACE_TORN_TAIL", "before its signature"],
  ["changed", good.replace('"source":"192.0.2.7"', '"source":"192.0.2.8"'), "TRACE_INVALID", "it was changed"],
  ["continued", good + text, "TRACE_INVALID", "follows the end"],
  ["cut and hashed again", hashedAgain(good, (all) => all.splice(-7, 5)), "SIGNATURE_INVALID", "other content"],
  ["changed and hashed again", changedUser, "SIGNATURE_INVALID", "other content"],
  ["hashed again without its gap", hashedAgain(good, (all) => all.splice(1, 1)), "SIGNATURE_INVALID", "other content"],
  [
    "reordered and hashed again",
    hashedAgain(good, (all) => all.splice(eventAt(all), 2, all[eventAt(all) + 1]!, all[eventAt(all)]!)),
    "SIGNATURE_INVALID",
    "other content",
  ],
  [
    "changed together with the hash in its signature",
    withSignature(changedUser, { sha256: sha256(withoutLast(changedUser, 1)) }),
    "SIGNATURE_INVALID",
    "does not fit the content",
  ],
  [
    "signed without the prefix",
    withSignature(good, { signature: sign("sha256", Buffer.from(text), key.privateKey).toString("base64") }),
    "SIGNATURE_INVALID",
    "does not fit the content",
  ],
  ["unsigned", hashedAgain(text, ([head]) => (head!.body.signed = false)), "EXPORT_UNSIGNED", "nobody vouches"],
  ["signed under another authority", signed(text, other.issue()), "SIGNER_UNKNOWN", "another authority"],
  [
    "signed by a stranger who encloses the right authority",
    signed(text, { ...other.issue(), authority: authority.certificate }),
    "SIGNATURE_INVALID",
    "has not issued",
  ],
  ["signed with the certificate that a user makes", selfSigned("user"), "SIGNATURE_INVALID", "has not issued"],
  ["signed with a certificate that only claims a node", selfSigned("node"), "SIGNATURE_INVALID", "has not issued"],
  [
    "signed by a user with a certificate of the authority",
    signed(text, authority.issue(uriOf(clusterId, { kind: "user", id: signingNode }))),
    "SIGNATURE_INVALID",
    "is not that of node",
  ],
  [
    "signed after the certificate had expired",
    signed(text, authority.issue(undefined, signedMs - 400 * 86_400_000)),
    "SIGNATURE_INVALID",
    "not valid at the time",
  ],
  ["without a certificate", withSignature(good, { certificate: "AAAA" }), "SIGNATURE_INVALID", "cannot be read"],
];

test.for(refused)("an export is refused if it is %s", ([, content, code, message]) => {
  expect(() => readExport(saved(content), { signers })).toThrow(
    expect.objectContaining({ code, exit: 8, message: expect.stringContaining(message) }),
  );
});

test.for(refused)("OpenSSL refuses an export that is %s", ([, content], context) => {
  skipWithout(context, "openssl");
  expect(checkWithOpenssl(saved(content), authority.fingerprint).isAccepted).toBe(false);
});

test("a node cannot sign in the name of another node, or for another cluster", () => {
  const heads = [
    { ...sampleHead, created: { ...sampleHead.created, node: "another" } },
    { ...sampleHead, cluster: { id: "another", epoch: 1 } },
  ];
  for (const head of heads)
    expect(() => readExport(saved(signed(sampleText({ head }), key)), { signers })).toThrow("is not that of node");
});

test("the refusal of an authority does not name its fingerprint", () => {
  const path = saved(signed(text, other.issue()));
  const hidden = expect.not.stringContaining(other.fingerprint.slice(7));
  expect(() => readExport(path, { signers })).toThrow(
    expect.objectContaining({ message: hidden, place: { next: hidden } }),
  );
});

test("the signed text is neither DER nor the content of a handshake", () => {
  expect(signedText("ab").toString()).toBe("blixard audit export 1\nab\n");
});

test("any other byte in the signed content is refused with an error for users", async () => {
  const offsets = fc.nat({ max: Buffer.byteLength(text) - 1 });
  const isRefused = (at: number, mask: number): void => {
    const bytes = Buffer.from(good);
    bytes[at]! ^= mask;
    expect(() => readExport(saved(bytes), { signers })).toThrow(UserError);
  };
  await fc.assert(fc.property(offsets, fc.integer({ min: 1, max: 255 }), isRefused), { numRuns: 200 });
});

test("a damaged signature never changes the signer, and causes only errors for users", async () => {
  const offsets = fc.integer({ min: Buffer.byteLength(text), max: Buffer.byteLength(good) - 1 });
  const { signer } = readExport(saved(good), { signers });
  const outcomeOf = (at: number, letter: string): unknown => {
    try {
      return readExport(saved(Buffer.from(good).fill(letter, at, at + 1)), { signers }).signer;
    } catch (error) {
      return error instanceof UserError ? signer : error;
    }
  };
  const letters = fc.constantFrom(...'AQgw/+09"{');
  await fc.assert(
    fc.property(offsets, letters, (at, letter) => void expect(outcomeOf(at, letter)).toEqual(signer)),
    { numRuns: 200 },
  );
});

test("fingerprints are read as programs print them", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 32, maxLength: 32 }), (bytes) => {
      const digits = Buffer.from(bytes).toString("hex");
      const forms = [`sha256:${digits}`, ` ${digits}\n`, `SHA256:${digits.toUpperCase().match(/../g)!.join(":")}`];
      for (const form of forms) expect(parseFingerprint(form)).toBe(`sha256:${digits}`);
      for (const form of ["", digits.slice(1), `${digits}0`, `md5:${digits}`])
        expect(() => parseFingerprint(form)).toThrow("is not the fingerprint");
    }),
  );
});
