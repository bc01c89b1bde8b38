import { execFileSync } from "node:child_process";
import { createPublicKey } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import {
  createKeyPair,
  hashOfKey,
  isIssuedBy,
  serverName,
  subjectOf,
  uriOf,
} from "../../../../src/transport/tls/certificate.ts";
import { certifyAuthority, certifyOwnKey, certifySubject } from "../../../../src/transport/tls/certificate-writer.ts";
import { createSealKey, seal, unseal } from "../../../../src/transport/tls/sealed-key.ts";
import { skipWithout } from "../../../optional-programs.ts";

const nowMs = Date.parse("2026-12-21T12:00:00Z");
const cluster = "0f8c3c2e-0d5a-4a57-8f05-1f3b2f0a9d11";
const node = { kind: "node", id: "6a1f6c1e-7f0e-4d0c-9a3b-5b1f0a7c2d22" } as const;
const keys = createKeyPair();
const authority = { certificate: certifyAuthority(cluster, keys, nowMs), privateKey: keys.privateKey };

const directory = mkdtempSync(join(tmpdir(), "blixard-certificate-"));
afterAll(() => rmSync(directory, { recursive: true }));

function fileOf(name: string, text: string): string {
  const path = join(directory, name);
  writeFileSync(path, text);
  return path;
}

describe("certificates", () => {
  test("a certificate has its subject, key and dates, and is signed only by its authority", () => {
    const { publicKey } = createKeyPair();
    const certificate = certifySubject(uriOf(cluster, node), publicKey, authority, nowMs, 365);
    expect(subjectOf(certificate)).toEqual(node);
    expect(certificate.checkHost(serverName)).toBe(serverName);
    expect(hashOfKey(certificate.publicKey)).toBe(hashOfKey(publicKey));
    expect(Date.parse(certificate.validFrom)).toBe(nowMs - 3_600_000);
    expect(Date.parse(certificate.validTo)).toBe(nowMs + 365 * 86_400_000);
    expect(isIssuedBy(certificate, authority.certificate)).toBe(true);
    expect(authority.certificate.ca).toBe(true);
    expect(certificate.ca).toBe(false);
    const other = certifyAuthority(cluster, createKeyPair(), nowMs);
    expect(isIssuedBy(certificate, other)).toBe(false);
  });

  test("a self-signed certificate has a subject, and no authority has signed it", () => {
    const own = certifyOwnKey(uriOf("", node), createKeyPair(), nowMs);
    expect(subjectOf(own)).toEqual(node);
    expect(isIssuedBy(own, authority.certificate)).toBe(false);
  });

  test("a certificate of another program has no subject", () => {
    expect(subjectOf(authority.certificate)).toBeUndefined();
    for (const uri of ["https://example.org/node/1", `${uriOf("", node)}, DNS:blixard`])
      expect(subjectOf(certifyOwnKey(uri, createKeyPair(), nowMs))).toBeUndefined();
  });

  test("dates from 2050 on are encoded correctly", () => {
    const late = certifyOwnKey(uriOf(cluster, node), createKeyPair(), Date.parse("2049-12-31T12:00:00Z"));
    expect(late.validFrom).toBe("Dec 31 11:00:00 2049 GMT");
    expect(late.validTo).toBe("Dec 31 12:00:00 2050 GMT");
  });

  test("openssl accepts 50 certificates by its strict rules", (context) => {
    skipWithout(context, "openssl");
    const authorityFile = fileOf("ca.pem", authority.certificate.toString());
    const files = Array.from({ length: 50 }, (_, number) => {
      const certificate = certifySubject(uriOf(cluster, node), createKeyPair().publicKey, authority, nowMs, 365);
      return fileOf(`${number}.pem`, certificate.toString());
    });
    const time = ["-attime", String(nowMs / 1000)];
    const output = execFileSync("openssl", ["verify", "-x509_strict", ...time, "-CAfile", authorityFile, ...files]);
    expect(output.toString().match(/: OK/g)).toHaveLength(50);
  });
});

describe("the sealed key of the authority", () => {
  const pin = hashOfKey(keys.publicKey);

  test("opens only with its seal key and its pin", () => {
    const sealKey = createSealKey();
    const sealed = seal(keys.privateKey, pin, sealKey);
    const opened = unseal(sealed, pin, sealKey);
    expect(opened === null ? null : hashOfKey(createPublicKey(opened))).toBe(pin);
    expect(unseal(sealed, pin, createSealKey())).toBeNull();
    expect(unseal(sealed, hashOfKey(createKeyPair().publicKey), sealKey)).toBeNull();
    expect(unseal("", pin, sealKey)).toBeNull();
  });

  test("opens if d64cba69 has sealed it", () => {
    const sealed =
      "09WpNAbkaVoS9tGk+/oh1aMnIyXu3L1cAVtpFNJTPz4GnX4n7+0KugxP5F1H58RMIFMPyHMlczNNnVHIkCkFHuXmm6sypzlgMzHdhE6EQsIhuiWu" +
      "ulp4oq2KucGUb6CdemOZAdySitT7GnU1hT7fD0G8k3HlE9oAaEAdccWkUSYYbCn2WUhvJJDoFNsrhYAzoSHf01OxHtDz+JGzGgUNGg8/HiqdnQ==";
    const opened = unseal(sealed, "pin", Buffer.alloc(32, 7));
    expect(opened?.export({ format: "jwk" }).x).toBe("-q7Yye13ts-62Cew5H3UUiEH2PbybXH2uuCjVXV7bdk");
  });
});
