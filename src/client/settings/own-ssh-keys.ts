/** The public SSH keys with which the user's `ssh` logs in when it gets no options. */

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";

import { UserError } from "../../base/errors.ts";
import { homeDirectory } from "../../base/os/user-account.ts";
import { publicKeysIn } from "./cloud-init-flags.ts";

/** `ssh` tries only these files by itself, so a key with another name would not let the user in. */
const identityNames = ["id_ed25519", "id_ecdsa", "id_rsa", "id_ed25519_sk", "id_ecdsa_sk"] as const;
/** An SSH server disconnects after six attempts by default, so further keys of an agent are never tried. */
const mostAgentKeys = 6;
const programMs = 10_000;
const giveKey = "give a public SSH key with --ssh-key FILE";

const sshDirectory = (): string => join(homeDirectory("SSH keys", giveKey), ".ssh");

/** Returns the paths of the user's private SSH keys that have a default name. */
export function identityFiles(): readonly string[] {
  return identityNames.map((name) => join(sshDirectory(), name)).filter((path) => existsSync(path));
}

/** Returns the keys in `~/.ssh`, or else those of the SSH agent. A user without any gets a new key pair. */
export function ownSshKeys(notify: (line: string) => void): readonly string[] {
  const files = identityFiles();
  const stored = files.flatMap((path) => (existsSync(`${path}.pub`) ? publicKeysIn(`${path}.pub`) : derivedKey(path)));
  if (stored.length > 0) return stored;
  const agentKeys = process.env["SSH_AUTH_SOCK"] ? outputOf("ssh-add", ["-L"]) : [];
  if (agentKeys.length > 0) return agentKeys.slice(0, mostAgentKeys);
  const [unreadable] = files;
  if (unreadable !== undefined)
    throw new UserError("INVALID_CONFIG", `the public SSH key ${unreadable}.pub is missing`, {
      next: `Write it with \`ssh-keygen -y -f ${unreadable} > ${unreadable}.pub\`, or ${giveKey}.`,
    });
  const path = createKeyPair();
  notify(`you had no SSH key, so ${path} was created, without a passphrase`);
  return publicKeysIn(`${path}.pub`);
}

/** Returns the public key of a private key without a passphrase. */
function derivedKey(path: string): readonly string[] {
  return outputOf("ssh-keygen", ["-y", "-P", "", "-f", path]);
}

/** Returns the lines that a program prints; none if it fails. */
function outputOf(program: string, args: readonly string[]): readonly string[] {
  const { status, stdout } = spawnSync(program, args, { encoding: "utf8", input: "", timeout: programMs });
  return status === 0 ? stdout.split("\n").filter((line) => line.trim() !== "") : [];
}

function createKeyPair(): string {
  const path = join(sshDirectory(), identityNames[0]);
  // ssh-keygen would silently overwrite the public key.
  if (existsSync(`${path}.pub`))
    throw new UserError("INVALID_CONFIG", `the private SSH key of ${path}.pub is missing`, {
      next: `Restore ${path}, or ${giveKey}.`,
    });
  mkdirSync(sshDirectory(), { recursive: true, mode: 0o700 });
  const args = ["-q", "-t", "ed25519", "-N", "", "-f", path];
  const { status, stderr, error } = spawnSync("ssh-keygen", args, { encoding: "utf8", input: "", timeout: programMs });
  // Another command may have created the pair at the same time.
  if (status === 0 || existsSync(`${path}.pub`)) return path;
  const isMissing = (error as NodeJS.ErrnoException | undefined)?.code === "ENOENT";
  const reason = isMissing ? "is not installed" : `has failed: ${error?.message ?? stderr.trim()}`;
  throw new UserError("FAILED", `you have no SSH key for the VM, and ssh-keygen ${reason}`, {
    next: `${isMissing ? "Install it (Debian: `apt install openssh-client`)" : "Create a key"}, or ${giveKey}.`,
  });
}
