/**
 * `provider install`: puts the provider into a mirror, a directory in which OpenTofu and Terraform find providers. It
 * never writes their CLI configuration, and does not create `~/.terraform.d`, which OpenTofu would prefer to the
 * configuration in XDG_CONFIG_HOME.
 */

import { randomUUID } from "node:crypto";
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, isAbsolute, join, resolve } from "node:path";

import { readBuildInfo } from "../../../base/os/build-info.ts";
import { fallBack, ignore, tryOr } from "../../../base/os/expected-errors.ts";
import { readOptionalText } from "../../../base/os/open-file.ts";
import { findHomeDirectory, homeDirectory } from "../../../base/os/user-account.ts";
import { contextsDirectory } from "../../../client/logins/context.ts";
import type { Answer } from "../../terminal/answer.ts";

/** The domain is reserved for private use, so no public registry can offer a provider with this address. */
export const providerSource = "blixard.internal/blixard/blixard";

/**
 * `.terraform.lock.hcl` has the checksum of this script, and teams share that file. So the script is the same on all
 * machines and must not change within a version; a link beside the contexts names the program.
 */
const script = `#!/bin/sh
program=\${XDG_CONFIG_HOME:-$HOME/.config}/blixard/provider-program
[ -x "$program" ] || program=blixard
exec "$program" __provider
`;

const platform = `${process.platform}_${process.arch === "x64" ? "amd64" : process.arch}`;

/** `program` is the executable file of this installation. Without `directory`, both clients find it by themselves. */
export function installProvider(program: string, directory: string | undefined): Answer {
  const mirror = directory === undefined ? usualMirror() : resolve(directory);
  const { version } = readBuildInfo();
  const file = join(mirror, providerSource, version, platform, `terraform-provider-blixard_v${version}`);
  const link = join(dirname(contextsDirectory()), "provider-program");
  replace(file, mirror, (path) => {
    writeFileSync(path, script);
    chmodSync(path, 0o755);
  });
  replace(link, dirname(link), (path) => symlinkSync(lastingPath(program), path));
  const explicit = configurationFiles().find((path) => /^\s*"?provider_installation\b/m.test(readOptionalText(path)));
  const isFound =
    explicit === undefined ? mirror === usualMirror() : readOptionalText(explicit).includes(`"${mirror}"`);
  return {
    json: { source: providerSource, version, mirror, file, isFound },
    text: () => `provider ${providerSource} ${version} installed in ${mirror}`,
    notes: isFound ? [] : configurationNotes(mirror, explicit),
  };
}

function usualMirror(): string {
  const data = process.env["XDG_DATA_HOME"] ?? "";
  const own = isAbsolute(data) ? data : join(homeDirectory("the provider", "XDG_DATA_HOME"), ".local", "share");
  return join(own, "terraform", "plugins");
}

/**
 * Replaces a file atomically, because OpenTofu may be running it. The new file is made in `scratch`, so that it does
 * not affect the checksum of the provider.
 */
function replace(path: string, scratch: string, make: (path: string) => void): void {
  mkdirSync(dirname(path), { recursive: true });
  const next = join(scratch, `.blixard-${randomUUID()}`);
  try {
    make(next);
    renameSync(next, path);
  } finally {
    rmSync(next, { force: true });
  }
}

/** Prefers the command in PATH, because an upgrade of the Debian package deletes the directory of this version. */
function lastingPath(program: string): string {
  const commands = (process.env["PATH"] ?? "")
    .split(":")
    .filter(isAbsolute)
    .map((path) => join(path, "blixard"));
  return (
    commands.find((path) => tryOr(() => realpathSync(path) === realpathSync(program), ignore("absent", "denied"))) ??
    program
  );
}

/** Returns the files from which a client may read its CLI configuration. */
function configurationFiles(): readonly string[] {
  const { TF_CLI_CONFIG_FILE: named, XDG_CONFIG_HOME: config } = process.env;
  if (named) return [named];
  const home = findHomeDirectory();
  const own = home === undefined ? [] : [".tofurc", ".terraformrc"].map((name) => join(home, name));
  const directories = [home && join(home, ".terraform.d"), config && join(config, "opentofu")];
  const filesIn = (directory: string): readonly string[] =>
    tryOr(() => readdirSync(directory), fallBack<string[]>([], "absent"))
      .filter((name) => /^tofurc$|\.tfrc$/.test(name))
      .map((name) => join(directory, name));
  return [...own, ...directories.flatMap((directory) => (directory ? filesIn(directory) : []))];
}

function configurationNotes(mirror: string, explicit: string | undefined): readonly string[] {
  const pattern = JSON.stringify([providerSource]);
  const block = ["filesystem_mirror {", `  path    = ${JSON.stringify(mirror)}`, `  include = ${pattern}`, "}"];
  if (explicit !== undefined)
    return [
      `${explicit} lists where providers are installed from, and was not changed. Add to its provider_installation:`,
      ...block.map((line) => `  ${line}`),
      `and to its block \`direct\`, if it has one: exclude = ${pattern}`,
    ];
  return [
    "OpenTofu and Terraform do not search this directory. Add to ~/.tofurc or ~/.terraformrc:",
    "  provider_installation {",
    ...[...block, "direct {", `  exclude = ${pattern}`, "}"].map((line) => `    ${line}`),
    "  }",
  ];
}
