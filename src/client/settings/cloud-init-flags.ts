/** Flags for the first boot of a guest with cloud-init. */

import { sentFileMib } from "../../base/os/bounded-file.ts";
import { Flags } from "@oclif/core";
import { encodeBase64, hashSync, truncates } from "bcryptjs";

import { UserError } from "../../base/errors.ts";
import { lineAt } from "../../base/nesting.ts";
import { readTextFileSync } from "../../base/os/text-file.ts";
import type { CloudInit } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { checkCloudConfig } from "./cloud-config.ts";
import { parseYaml } from "./yaml-document.ts";
import { listOptions } from "./list-flag.ts";
import { parsePublicKeys } from "./ssh-key-file.ts";

export const cloudInitFlags = {
  "ssh-key": Flags.string({
    ...listOptions(
      "File with public SSH keys that may log in as the default user of the image.",
      "your own SSH key, for an image of the catalogue",
    ),
    helpValue: "FILE",
  }),
  "password-file": Flags.string({
    description:
      "File with a password for the default user of the image, for example for the console. Only its hash is stored.",
    helpValue: "FILE",
  }),
  hostname: Flags.string({ description: "Host name of the guest. [default: the name of the VM]", helpValue: "NAME" }),
  "user-data": Flags.string({
    description: "File with user data for cloud-init: a cloud-config or a script.",
    helpValue: "FILE",
  }),
  "meta-data": Flags.string({
    description: "File with further metadata for cloud-init, in YAML. Its values have precedence over other flags.",
    helpValue: "FILE",
  }),
  "network-config": Flags.string({
    description: "File with a network configuration for cloud-init. [default: DHCP]",
    helpValue: "FILE",
  }),
};

export interface CloudInitFlags {
  readonly "ssh-key": readonly string[];
  readonly "password-file"?: string | undefined;
  readonly hostname?: string | undefined;
  readonly "user-data"?: string | undefined;
  readonly "meta-data"?: string | undefined;
  readonly "network-config"?: string | undefined;
}

/** Where the texts come from that the flags name. The web page has them in its fields. */
export interface TextSource {
  readonly read: (name: string) => string;
  /** For the hash of a password, so that a repeated request is the same. Default: a random one. */
  readonly salt?: Uint8Array;
  /** What to do about a text that is no public SSH key. Default: advice about files. */
  readonly keyAdvice?: string;
}

const ownFiles: TextSource = { read: (file) => readTextFileSync(file, sentFileMib) };
const hashRounds = 10;

/** Reads the files, and returns the settings; null if there are none. Throws `INVALID_ARGUMENT`. */
export function cloudInitOf(flags: CloudInitFlags, source = ownFiles): Init<CloudInit> | null {
  const { read, salt } = source;
  const { "ssh-key": keyFiles, hostname = "", "password-file": passwordFile } = flags;
  const { "user-data": userFile, "meta-data": metaFile, "network-config": networkFile } = flags;
  const files = [...keyFiles, passwordFile, userFile, metaFile, networkFile];
  if (hostname === "" && files.every((file) => file === undefined)) return null;
  return {
    hostname,
    sshKeys: keyFiles.flatMap((file) => publicKeysIn(file, source)),
    passwordHash: passwordFile === undefined ? "" : passwordHashOf(passwordFile, read(passwordFile), salt),
    userData: userFile === undefined ? "" : userDataIn(userFile, read(userFile)),
    metaData: metaFile === undefined ? "" : metaDataIn(metaFile, read(metaFile)),
    networkConfig: networkFile === undefined ? "" : networkConfigIn(networkFile, read(networkFile)),
  };
}

function networkConfigIn(file: string, text: string): string {
  checkCloudConfig(text, file);
  return text;
}

function metaDataIn(file: string, text: string): string {
  const { document } = parseYaml(text, { name: file });
  const invalid = (why: string): UserError => new UserError("INVALID_ARGUMENT", `${file} is not valid YAML: ${why}`);
  const [error] = document.errors;
  if (error !== undefined) throw invalid(`${error.message} at line ${lineAt(text, error.pos[0])}`);
  try {
    const found: unknown = document.toJS();
    if (typeof found === "object" && found !== null && !Array.isArray(found)) return JSON.stringify(found);
  } catch (thrown) {
    // An alias is unknown, is used too often, or stands for a value that contains it.
    throw invalid((thrown as Error).message.split("\n")[0] ?? "");
  }
  throw new UserError("INVALID_ARGUMENT", `${file} has no metadata, which has a name for each value`, {
    next: "For example: `local-hostname: shop.example`.",
  });
}

/** Returns the public SSH keys in a file. Throws `INVALID_ARGUMENT` if it has anything else. */
export function publicKeysIn(file: string, { read, keyAdvice } = ownFiles): readonly string[] {
  return parsePublicKeys(read(file), file, keyAdvice);
}

/** Returns the hash as `/etc/shadow` has it. bcrypt uses only the first 72 bytes. */
function passwordHashOf(file: string, text: string, salt: Uint8Array | undefined): string {
  const setting = salt === undefined ? hashRounds : `$2b$${hashRounds}$${encodeBase64(salt, 16)}`;
  const lines = text.replace(/\n+$/, "").split("\n");
  const [password = ""] = lines;
  if (lines.length === 1 && password !== "" && !truncates(password))
    return hashSync(password, setting).replace("$2b$", "$2y$");
  throw new UserError("INVALID_ARGUMENT", `${file} must contain one line with a password of 1 to 72 bytes`);
}

/** cloud-init ignores user data without one of these beginnings. */
const beginnings = ["#cloud-config", "#!", "#include", "#cloud-boothook", "#part-handler", "## template:"] as const;

/**
 * cloud-init ignores blanks before the beginning, and its case. Both are removed, because the kernel runs a script only
 * if it begins with `#!`.
 */
function userDataIn(file: string, typed: string): string {
  const trimmed = typed.trimStart();
  const beginning = beginnings.find((one) => trimmed.slice(0, one.length).toLowerCase() === one);
  const text = beginning === undefined ? trimmed : beginning + trimmed.slice(beginning.length);
  // Errors name the lines of the file.
  const blankLines = typed.slice(0, typed.length - trimmed.length).replaceAll(/[^\n]/g, "");
  if (/^#cloud-config(?!-)/.test(text)) checkCloudConfig(blankLines + text, file);
  if (beginning !== undefined || /^(Content-Type|MIME-Version):/i.test(text)) return text;
  throw new UserError("INVALID_ARGUMENT", `cloud-init would ignore ${file}, because of its first line`, {
    next: "Begin it with #cloud-config, or with #!/bin/sh for a script.",
  });
}
