/** The keys of a node in its data directory. */

import type { KeyObject } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { createKeyPair, hashOfKey, uriOf } from "../../../../src/transport/tls/certificate.ts";
import { certifySubject } from "../../../../src/transport/tls/certificate-writer.ts";
import { NodeKeys } from "../../../../src/transport/tls/node-keys.ts";
import { clusterId } from "../loopback.ts";
import { createAuthority } from "./test-keys.ts";

test("a node has one key, also if it is needed twice at the same time", async () => {
  const directory = join(mkdtempSync(join(tmpdir(), "blixard-keys-")), "tls");
  onTestFinished(() => rmSync(join(directory, ".."), { recursive: true, force: true }));
  const keys = await NodeKeys.load("n1", directory);
  const [first, second, founder] = await Promise.all([
    keys.requireOwn(),
    keys.requireOwn(),
    keys.requireFounderKeys(),
    keys.useSealKey(Buffer.alloc(32, 1)),
  ]);
  expect(new Set([first.hash, second.hash, founder.own.hash, keys.own?.hash]).size).toBe(1);
  const loaded = await NodeKeys.load("n1", directory);
  expect(loaded.own?.hash).toBe(first.hash);
  expect(loaded.sealKey).toEqual(keys.sealKey);
});

test("a node without files accepts plain connections, and a founder gets the keys that it lacks", async () => {
  const directory = join(mkdtempSync(join(tmpdir(), "blixard-keys-")), "tls");
  onTestFinished(() => rmSync(join(directory, ".."), { recursive: true, force: true }));
  const keys = await NodeKeys.load("n1", directory);
  expect([keys.isClosed, await keys.reload(() => false)]).toEqual([false, false]);
  const { hash } = await keys.requireOwn();
  const { own, sealKey } = await keys.requireFounderKeys();
  expect([own.hash, sealKey.length]).toEqual([hash, 32]);
  expect((await NodeKeys.load("n1", directory)).sealKey).toEqual(sealKey);
});

describe("keys that are read again", () => {
  /** Returns the keys of a node with a certificate, and the directory with their files. */
  async function certified() {
    const directory = join(mkdtempSync(join(tmpdir(), "blixard-keys-")), "tls");
    onTestFinished(() => rmSync(join(directory, ".."), { recursive: true, force: true }));
    const keys = await NodeKeys.load("n1", directory);
    const authority = createAuthority();
    const certify = (key: KeyObject, days: number): string =>
      certifySubject(uriOf(clusterId, { kind: "node", id: "n1" }), key, authority, Date.now(), days).toString();
    const { pair } = await keys.requireOwn();
    await keys.useCertificate(certify(pair.publicKey, 30), [authority.certificate], true);
    await keys.useSealKey(Buffer.alloc(32, 1));
    return { directory, keys, certify, own: pair.publicKey };
  }
  const never = (): boolean => false;

  test("a new certificate is taken over, and the same files change nothing", async () => {
    const { directory, keys, certify, own } = await certified();
    expect(await keys.reload(never)).toBe(false);
    const certificate = certify(own, 60);
    writeFileSync(join(directory, "node.pem"), certificate);
    expect(await keys.reload(never)).toBe(true);
    expect([keys.own?.tls.cert, keys.isClosed, keys.sealKey?.length]).toEqual([certificate, true, 32]);
  });

  test.for([
    ["node.pem", "no certificate", /cannot be read/],
    ["node.pem", null, /node\.pem has no certificate of the cluster/],
    ["node.key", null, /node\.key is missing/],
    ["ca.pem", "", /ca\.pem has no certificate/],
    ["seal.key", null, /seal\.key is missing/],
  ] as const)("%s with %j is refused, and the present keys stay", async ([name, content, message]) => {
    const { directory, keys } = await certified();
    const before = [keys.own, keys.authorities, keys.isClosed, keys.sealKey];
    if (content === null) rmSync(join(directory, name));
    else writeFileSync(join(directory, name), content);
    await expect(keys.reload(never)).rejects.toMatchObject({
      code: "INVALID_CONFIG",
      message: expect.stringMatching(message),
    });
    expect([keys.own, keys.authorities, keys.isClosed, keys.sealKey]).toEqual(before);
  });

  test.each([true, false])(
    "whether plain connections are refused (%s) is read with the authorities",
    async (isClosed) => {
      const { directory, keys } = await certified();
      await keys.trust(keys.authorities, !isClosed);
      await keys.trust(keys.authorities, isClosed);
      const authorities = [createAuthority().certificate];
      expect((await NodeKeys.load("n1", directory)).isClosed).toBe(isClosed);
      await keys.trust(authorities, isClosed);
      await keys.useCertificate(keys.own?.tls.cert ?? "");
      const loaded = await NodeKeys.load("n1", directory);
      expect([loaded.isClosed, String(loaded.authorities)]).toEqual([isClosed, String(authorities)]);
    },
  );

  test("a seal key that was forgotten is gone, and a node without one can read its keys", async () => {
    const { directory, keys } = await certified();
    await keys.forgetSealKey();
    expect([keys.sealKey, (await NodeKeys.load("n1", directory)).sealKey]).toEqual([null, null]);
    expect(await keys.reload(never)).toBe(false);
  });

  test("a certificate of another key, which a crash may leave, is not used", async () => {
    const { directory, keys, certify } = await certified();
    writeFileSync(join(directory, "node.pem"), certify(createKeyPair().publicKey, 30));
    const { own } = await NodeKeys.load("n1", directory);
    expect(own && hashOfKey(own.certificate.publicKey)).toBe(keys.own?.hash);
  });

  test("another key is taken over only if the cluster knows it", async () => {
    const { directory, keys, certify } = await certified();
    const { privateKey, publicKey } = createKeyPair();
    writeFileSync(join(directory, "node.key"), privateKey.export({ type: "pkcs8", format: "pem" }));
    writeFileSync(join(directory, "node.pem"), certify(publicKey, 30));
    await expect(keys.reload(never)).rejects.toThrow("the cluster does not know the key in node.key");
    expect(await keys.reload((hash) => hash === hashOfKey(publicKey))).toBe(true);
    expect(keys.own?.hash).toBe(hashOfKey(publicKey));
  });
});
