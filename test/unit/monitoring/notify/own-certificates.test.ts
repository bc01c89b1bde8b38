/** Mail servers and webhooks on loopback whose certificates no public authority has signed (row X7). */

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SMTPServer } from "smtp-server";
import { afterAll, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { deliver } from "../../../../src/monitoring/notify/delivery.ts";
import { testMessage } from "../../../../src/monitoring/notify/message.ts";
import { parseAuthorities } from "../../../../src/monitoring/notify/target-settings.ts";
import { skipWithout } from "../../../optional-programs.ts";
import type { Json } from "../../../system/support/program.ts";

/** A connection to this address reaches loopback, although the sender takes it for another machine. */
const remote = "0.0.0.0";
const directory = mkdtempSync(join(tmpdir(), "blixard-certificates-"));
const read = (name: string): string => readFileSync(join(directory, name), "utf8");
const keysOf = (name: string) => ({ key: read(`${name}.key`), cert: read(`${name}.pem`) });
const message = testMessage("c", "n1", "1", 0);

afterAll(() => rmSync(directory, { recursive: true }));

beforeEach((context) => {
  skipWithout(context, "openssl");
  if (existsSync(join(directory, "own.pem"))) return;
  const byAuthority = "-CA authority.pem -CAkey authority.key -addext subjectAltName=";
  const kinds = {
    authority: "",
    signed: `${byAuthority}IP:${remote},IP:127.0.0.1`,
    misnamed: `${byAuthority}DNS:other.test`,
    own: "",
  };
  for (const [name, more] of Object.entries(kinds)) {
    const words = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=${name} -keyout ${name}.key -out ${name}.pem ${more}`;
    execFileSync("openssl", words.trim().split(" "), { cwd: directory, stdio: "ignore" });
  }
});

const trusting = (name: string | null) => (name === null ? {} : { authorities: [read(`${name}.pem`)] });

/** Returns what the relay has got, and then the failure. A relay without a certificate has no STARTTLS. */
async function mail(origin: string, certificate: string | null, hasLogin: boolean, named: string | null) {
  const seen: string[] = [];
  const how = ({ secure }: Json): string => (secure ? "by TLS" : "in clear");
  const relay = new SMTPServer({
    ...(certificate === null ? { disabledCommands: ["STARTTLS"] } : keysOf(certificate)),
    secure: origin.startsWith("smtps"),
    authOptional: true,
    allowInsecureAuth: true,
    disableReverseLookup: true,
    closeTimeout: 1,
    onAuth: (_: Json, session: Json, done: Json) => (seen.push(`password ${how(session)}`), done(null, { user: "a" })),
    onData: (stream: Json, session: Json, done: Json) =>
      stream.resume().on("end", () => (seen.push(`mail ${how(session)}`), done())),
  }).on("error", () => {});
  await once(relay.server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void relay.close());
  const server = `${origin}:${(relay.server.address() as AddressInfo).port}`;
  const login = hasLogin && { login: { user: "a", password: "pass word" } };
  const settings = { mail: { to: ["a@b.test"], from: "a@b.test", server, ...login }, ...trusting(named), everyMs: 1 };
  const { failure } = await deliver({ settings, message });
  return [...seen, ...(failure === null ? [] : [`failed: ${failure}`])].join(", ");
}

const smtp = `smtp://${remote}`;
const smtps = `smtps://${remote}`;
const untrusted = /^failed: .*certificate.*--ca-file$/;
const verified = /^password by TLS, mail by TLS$/;

test.for([
  [smtp, "own", false, null, /^mail by TLS$/],
  [smtp, null, false, null, /^mail in clear$/],
  [smtp, "own", true, null, untrusted],
  [smtp, "signed", true, null, untrusted],
  [smtps, "own", true, null, untrusted],
  [smtp, null, true, null, /^failed: .*STARTTLS/],
  [smtp, "own", true, "own", verified],
  [smtp, "signed", true, "authority", verified],
  [smtps, "signed", true, "authority", verified],
  [smtp, "misnamed", true, "misnamed", verified],
  [smtp, "misnamed", true, "authority", /^failed: .*does not match/],
  [smtp, "own", false, "authority", untrusted],
  [smtp, null, false, "authority", /^failed: .*STARTTLS/],
  ["smtp://localhost", "own", true, null, /^password in clear, mail in clear$/],
  ["smtp://127.0.0.1", "own", true, "own", verified],
] as const)(
  "%s with the certificate %s, login: %s, named: %s",
  async ([origin, certificate, login, named, outcome]) => {
    expect(await mail(origin, certificate, login, named)).toMatch(outcome);
  },
);

test("a password needs a verified server also if the environment switches the check off", async () => {
  vi.stubEnv("NODE_TLS_REJECT_UNAUTHORIZED", "0");
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await mail(smtp, "own", true, null)).toMatch(untrusted);
});

test.each([
  ["own", null, untrusted],
  ["own", "own", /^arrived$/],
  ["signed", "authority", /^arrived$/],
  ["signed", "own", untrusted],
  ["misnamed", "authority", /does not match/],
] as const)("a webhook with the certificate %s, named: %s", async (certificate, named, outcome) => {
  const server = createServer(keysOf(certificate), (_, response) => response.end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const webhook = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const { failure } = await deliver({ settings: { webhook, ...trusting(named), everyMs: 1 }, message });
  expect(failure === null ? "arrived" : `failed: ${failure}`).toMatch(outcome);
});

test("only the certificates of a file are kept, and a file without a sound one is refused", () => {
  const { key, cert } = keysOf("own");
  expect(parseAuthorities(`${key}a comment\n${cert}`, 2)).toEqual([cert]);
  for (const wrong of [key, cert.repeat(3), cert.replace(/\n.{8}/, "\n")])
    expect(() => parseAuthorities(wrong, 2)).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT" }));
});
