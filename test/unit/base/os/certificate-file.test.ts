import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { rootCertificates } from "node:tls";
import { gzipSync } from "node:zlib";
import { afterAll, expect, test } from "vitest";
import { readCertificateFile } from "../../../../src/base/os/certificate-file.ts";
import { readTextFileSync } from "../../../../src/base/os/text-file.ts";
import { blixard } from "../../cli/captured.ts";

const directory = mkdtempSync(join(tmpdir(), "blixard-der-"));
afterAll(() => rmSync(directory, { recursive: true }));
const certificate = new X509Certificate(rootCertificates[0]!);

function file(content: string | Buffer): string {
  writeFileSync(join(directory, "ca.cer"), content);
  return join(directory, "ca.cer");
}

test("a certificate is read from DER, and from PEM as Windows saves it", () => {
  const pem = certificate.toString();
  for (const content of [certificate.raw, pem, Buffer.from(`\ufeff${pem.replaceAll("\n", "\r\n")}`, "utf16le")])
    expect(readCertificateFile(file(content))).toBe(pem);
});

test("--ca-file says what is wrong with a part of one", async () => {
  const flags = ["--webhook", "https://127.0.0.1/", "--ca-file", file(certificate.raw.subarray(0, 300))];
  const { exit, stderr } = await blixard("notify", "add", "ops", ...flags);
  expect([exit, stderr]).toEqual([
    2,
    expect.stringContaining("is binary, but is not a complete certificate in DER format"),
  ]);
});

test("no binary file in place of a text gets the advice to convert its encoding", () => {
  const refusal = { message: expect.stringContaining("binary"), place: { next: expect.not.stringContaining("iconv") } };
  for (const content of [certificate.raw, gzipSync("vms: {}")])
    expect(() => readTextFileSync(file(content))).toThrow(expect.objectContaining(refusal));
});
