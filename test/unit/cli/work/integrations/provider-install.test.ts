import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { installProvider } from "../../../../../src/cli/work/integrations/provider-install.ts";

let home: string;

function write(path: string, text: string): string {
  mkdirSync(dirname(join(home, path)), { recursive: true });
  writeFileSync(join(home, path), text, { mode: 0o755 });
  return join(home, path);
}

const programIn = (directory: string): string =>
  write(`${directory}/blixard.js`, `#!/bin/sh\necho ${directory.length} "$@"`);
const fileOf = ({ json }: { readonly json: unknown }): string => (json as { file: string }).file;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "blixard-home-"));
  for (const [name, value] of Object.entries({ HOME: home, PATH: join(home, "bin") })) vi.stubEnv(name, value);
  for (const name of ["XDG_CONFIG_HOME", "XDG_DATA_HOME", "TF_CLI_CONFIG_FILE"]) vi.stubEnv(name, undefined);
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(home, { recursive: true });
});

test("the script runs the program that was installed last, and its checksum in lock files stays valid", () => {
  for (const directory of ["one", "it's $another"]) {
    const answer = installProvider(programIn(directory), undefined);
    expect(answer).toMatchObject({ json: { mirror: join(home, ".local/share/terraform/plugins") }, notes: [] });
    expect(String(execFileSync(fileOf(answer), { env: process.env }))).toBe(`${directory.length} __provider\n`);
    expect(readdirSync(dirname(fileOf(answer)))).toHaveLength(1);
    // Only a new version may have another script.
    expect(
      createHash("sha256")
        .update(readFileSync(fileOf(answer)))
        .digest("hex"),
    ).toBe("24cbcf393dfb0b758fbcc60bbd22de5e78314fe96b99d19d7fca76c53101edeb");
  }
  expect(readdirSync(home).filter((name) => name.startsWith("."))).toEqual([".config", ".local"]);
});

test("after an upgrade of the package, the script runs the new program while the former one still exists", () => {
  const former = programIn("v1");
  const command = join(home, "bin/blixard");
  mkdirSync(dirname(command));
  symlinkSync(former, command);
  const file = fileOf(installProvider(former, undefined));
  rmSync(command);
  symlinkSync(programIn("v1.1"), command);
  expect(String(execFileSync(file, { env: process.env }))).toBe("4 __provider\n");
});

test.each([".tofurc", ".terraformrc", ".terraform.d/mirror.tfrc", "xdg/opentofu/tofurc"])(
  "%s stays as it is, and the notes say what it lacks",
  (path) => {
    vi.stubEnv("XDG_CONFIG_HOME", join(home, "xdg"));
    const text =
      'disable_checkpoint = true\nprovider_installation {\n  filesystem_mirror { path = "/srv/mirror" }\n}\n';
    const file = write(path, text);
    const mirror = join(home, "mirror");
    const { notes = [] } = installProvider(programIn("one"), mirror);
    expect(readFileSync(file, "utf8")).toBe(text);
    expect(notes[0]).toContain(file);
    expect(notes).toContain(`    path    = "${mirror}"`);
    write(path, text.replace("/srv/mirror", mirror));
    expect(installProvider(programIn("one"), mirror).notes).toEqual([]);
  },
);

test("a directory that no client searches gets a note", () => {
  write(".tofurc", "# provider_installation is not used\n");
  expect(installProvider(programIn("one"), undefined).notes).toEqual([]);
  expect(installProvider(programIn("one"), join(home, "mirror")).notes?.[0]).toMatch(/do not search this directory/);
});
