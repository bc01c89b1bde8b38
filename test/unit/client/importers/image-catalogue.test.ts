import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { importedName, isCatalogueName, parseImage } from "../../../../src/client/values/image-reference.ts";
import { parseName } from "../../../../src/client/values/name.ts";
import { loginUserOf, readCatalogue } from "../../../../src/client/importers/image-catalogue.ts";
import { identityFiles, ownSshKeys } from "../../../../src/client/settings/own-ssh-keys.ts";
import { skipWithout } from "../../../optional-programs.ts";

let home: string;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "blixard-home-"));
  for (const name of ["SSH_AUTH_SOCK", "BLIXARD_IMAGE_CATALOGUE"]) vi.stubEnv(name, "");
  vi.stubEnv("HOME", home);
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(home, { recursive: true });
});

function useCatalogue(text: string): void {
  writeFileSync(join(home, "catalogue.yaml"), text);
  vi.stubEnv("BLIXARD_IMAGE_CATALOGUE", join(home, "catalogue.yaml"));
}

const row = "shop:1.2:\n  url: https://images.example/shop.img\n  memory: 1GiB\n  disk: 20GiB\n  user: tim\n";

describe("the catalogue", () => {
  test("has five systems, each with its user and a checksum list from the same host over HTTPS", () => {
    const rows = readCatalogue();
    expect(rows.map(({ name, image }) => `${name} ${loginUserOf(image)}`)).toEqual([
      "debian:13 debian",
      "debian:12 debian",
      "ubuntu:24.04 ubuntu",
      "alma:9 almalinux",
      "alpine:3 alpine",
    ]);
    for (const { url, checksums = "" } of rows) expect(new URL(checksums).origin).toBe(`https://${new URL(url).host}`);
  });

  test("is replaced by the file in BLIXARD_IMAGE_CATALOGUE", () => {
    useCatalogue(row);
    const name = "shop:1.2";
    const image = "shop-1-2";
    const url = "https://images.example/shop.img";
    expect(readCatalogue()).toEqual([{ name, image, url, memoryMib: 1_024, diskMib: 20_480, user: "tim" }]);
    expect(["shop-1-2", "debian-13", "web"].map(loginUserOf)).toEqual(["tim", "debian", undefined]);
  });

  test.each([
    [row.replace("shop:1.2", "shop"), "line 1: shop is not a name of the form SYSTEM:VERSION"],
    [row.replace("https", "ftp"), "line 2: the URL is not a valid"],
    [row.replace("1GiB", "much"), 'line 3: "much" is not a size'],
    [row.replace("disk", "disc"), "line 4: disc is not a setting of shop:1.2"],
    [row.replace("tim", "-oOption"), 'line 5: "-oOption" is not a valid user name'],
    [row.replace("  user: tim\n", ""), "line 1: shop:1.2 needs the settings"],
    [row + row.replace("1.2", "1-2"), "line 6: shop:1-2 and shop:1.2 would both be imported as shop-1-2"],
  ])("names the line of a mistake (%#)", (text, message) => {
    useCatalogue(text);
    const error = expect.objectContaining({ code: "INVALID_CONFIG", message: expect.stringContaining(message) });
    expect(() => readCatalogue()).toThrow(error);
  });

  test("a file that is missing does not bring the built-in rows back", () => {
    expect(() => readCatalogue(join(home, "none"))).toThrow("does not exist");
  });

  test("each name of the catalogue gives a valid name of an image", async () => {
    const names = fc.stringMatching(/^[a-z0-9.-]{1,33}:[a-z0-9.-]{1,33}$/, { size: "large" }).filter(isCatalogueName);
    const isValid = (name: string): boolean => parseImage(name).image === parseName(importedName(name), "image");
    await fc.assert(fc.property(names, isValid), { seed: 1 });
    expect(() => parseImage("https://images.example/a")).toThrow("a URL is not the name of an image");
  });
});

describe("the user's SSH keys", () => {
  const notes: string[] = [];
  const keys = (): readonly string[] => ownSshKeys((line) => notes.push(line));

  function keyPair(name: string, passphrase = ""): string {
    const path = join(home, ".ssh", name);
    mkdirSync(join(home, ".ssh"), { recursive: true });
    execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-a", "1", "-N", passphrase, "-f", path]);
    return readFileSync(`${path}.pub`, "utf8").trim();
  }

  beforeEach((context) => {
    skipWithout(context, "ssh-keygen", "ssh-agent");
    notes.length = 0;
  });

  test("are those that ssh tries by itself, also without their public files", () => {
    const [first, second] = [keyPair("id_ed25519"), keyPair("id_rsa"), keyPair("id_deploy")];
    rmSync(join(home, ".ssh/id_rsa.pub"));
    expect([keys(), notes]).toEqual([[first, second], []]);
  });

  test("are those of the agent if there is no such file", async ({ onTestFinished }) => {
    const key = keyPair("work");
    const agent = spawn("ssh-agent", ["-D", "-a", join(home, "agent")]);
    onTestFinished(() => void agent.kill());
    await once(agent.stdout, "data");
    vi.stubEnv("SSH_AUTH_SOCK", join(home, "agent"));
    execFileSync("ssh-add", ["-q", join(home, ".ssh/work")]);
    expect([keys(), identityFiles()]).toEqual([[key], []]);
  });

  test("are created once for a user who has none", () => {
    expect(keys()).toEqual(keys());
    expect(identityFiles()).toEqual([join(home, ".ssh/id_ed25519")]);
    expect(statSync(join(home, ".ssh")).mode & 0o777).toBe(0o700);
    expect(notes).toEqual([expect.stringContaining("id_ed25519 was created")]);
  });

  test.each([
    ["id_ed25519.pub", /public SSH key .* is missing/],
    ["id_ed25519", /private SSH key of .* is missing/],
  ])("are not overwritten if %s is missing", (name, message) => {
    keyPair("id_ed25519", "a passphrase");
    rmSync(join(home, ".ssh", name));
    expect(keys).toThrow(message);
    expect(existsSync(join(home, ".ssh", name))).toBe(false);
  });

  test("cannot be created without ssh-keygen", () => {
    vi.stubEnv("PATH", home);
    expect(keys).toThrow(expect.objectContaining({ place: { next: expect.stringContaining("openssh-client") } }));
  });
});
