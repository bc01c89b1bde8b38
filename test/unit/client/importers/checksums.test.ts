import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";

import { checkSums, checksumsIn } from "../../../../src/client/importers/checksums.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-checksums-"));
afterAll(() => rmSync(scratch, { recursive: true }));
const at = (name: string): string => join(scratch, name);

const content = "an image";
const sha256 = createHash("sha256").update(content).digest("hex");
const sha512 = createHash("sha512").update(content).digest("hex");
writeFileSync(at("debian.qcow2"), content);
writeFileSync(at("other.qcow2"), "another image");

describe("lists of checksums are read", () => {
  test.for([
    ["as sha256sum writes them", `${sha256}  debian.qcow2\n`, "sha256"],
    ["for binary files", `${sha256} *debian.qcow2\n`, "sha256"],
    ["with SHA-512 and directories", `${sha512}  ./12/latest/debian.qcow2\n`, "sha512"],
    ["as BSD systems write them", `SHA256 (debian.qcow2) = ${sha256}\n`, "sha256"],
    [
      "with signatures, capitals and other lines",
      `-----BEGIN PGP-----\n\n${sha256.toUpperCase()}  debian.qcow2\n`,
      "sha256",
    ],
  ] as const)("%s", ([, text, algorithm]) => {
    const digest = algorithm === "sha256" ? sha256 : sha512;
    expect([...checksumsIn(text)]).toEqual([["debian.qcow2", { algorithm, digest }]]);
  });
});

test("a file with the published checksum is accepted", async () => {
  writeFileSync(at("SHA512SUMS"), Buffer.from(`\ufeff${sha512}  debian.qcow2\r\n`, "utf16le"));
  await checkSums([at("debian.qcow2")], { sha256, checksums: at("SHA512SUMS") });
});

describe("an import ends before it begins", () => {
  test("if a file differs from its checksum", async () => {
    await expect(checkSums([at("other.qcow2")], { sha256 })).rejects.toMatchObject({
      code: "IMAGE_DAMAGED",
      message: expect.stringContaining("is not the published file"),
    });
  });

  test("if the list does not contain the file, which is named", async () => {
    writeFileSync(at("sums"), `${sha256}  debian.qcow2\n`);
    await expect(checkSums([at("other.qcow2")], { checksums: at("sums") })).rejects.toThrow(
      /sums has no SHA-256 or SHA-512 checksum for other\.qcow2/,
    );
  });

  test("if one checksum is given for several files", async () => {
    await expect(checkSums([at("debian.qcow2"), at("other.qcow2")], { sha256 })).rejects.toThrow(/for a single file/);
  });
});
