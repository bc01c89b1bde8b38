/**
 * Contexts: what a user needs to work with a cluster from another machine. Each is a directory with the key of the user
 * and the certificates of the cluster. `blixard login` creates it.
 */

import { X509Certificate, createPrivateKey, randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { UserError } from "../../base/errors.ts";
import { fallBack, ignore, tryOr } from "../../base/os/expected-errors.ts";
import { syncDirectory } from "../../base/os/own-directory.ts";
import type { ContactsResponse } from "../../transport/messages.generated.ts";
import { KeyFiles } from "../../transport/tls/key-files.ts";
import { securityOfUser } from "../../transport/tls/user-security.ts";
import { homeDirectory } from "../../base/os/user-account.ts";
import type { TlsKeys, TlsSecurity } from "../../transport/access/security.ts";

/** Content of `context.json`. */
export interface ContextDescription {
  readonly cluster: string;
  readonly user: string;
  /** Address at which the user has logged in. */
  readonly address: string;
  readonly nodes: readonly ContextNode[];
}

interface ContextNode {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  /** SHA-256 of the public keys. */
  readonly keys: readonly string[];
}

export interface Context extends ContextDescription {
  readonly name: string;
  readonly security: TlsSecurity;
  /** When the certificate of the user expires. */
  readonly expiresMs: number;
  /** Addresses of the nodes, the preferred one first. */
  readonly addresses: readonly [string, ...string[]];
  /** Replaces what the context knows of the cluster, if it is old or the cluster has another authority. */
  readonly update: (ask: () => Promise<ContactsResponse>) => Promise<void>;
}

const updateAfterMs = 86_400_000;
const renewAfterMs = 30 * 86_400_000;

/** `key.pem`, `cert.pem` and `ca.pem` are in the form that other programs read, too. */
const fileNames = ["context.json", "key.pem", "cert.pem", "ca.pem"] as const;
type FileName = (typeof fileNames)[number];

/** Throws `UserError` if the user has neither `XDG_CONFIG_HOME` nor a home directory. */
export function contextsDirectory(): string {
  const config = process.env["XDG_CONFIG_HOME"] || join(homeDirectory("contexts", "XDG_CONFIG_HOME"), ".config");
  return join(config, "blixard", "contexts");
}

const directoryOf = (name: string): string => join(contextsDirectory(), name);

/** Returns the names of all contexts. */
export function listContexts(): readonly string[] {
  finishReplacements();
  const names = tryOr(() => readdirSync(contextsDirectory()), fallBack([], "absent", "denied", "UserError"));
  // A context whose name begins with a dot is being written.
  return names.filter((name) => !name.startsWith(".")).toSorted();
}

/** A context as `context list` shows it. */
export interface ContextSummary {
  readonly name: string;
  /** These are null if the files cannot be used. */
  readonly user: string | null;
  readonly cluster: string | null;
  readonly addresses: readonly string[];
}

export function summarizeContexts(): Promise<readonly ContextSummary[]> {
  return Promise.all(
    listContexts().map((name) =>
      readContext(name).then(
        ({ user, cluster, addresses }) => ({ name, user, cluster, addresses }),
        () => ({ name, user: null, cluster: null, addresses: [] }),
      ),
    ),
  );
}

/** Reads a context. Throws `UserError` if it does not exist or is damaged, or if other users may read its files. */
export async function readContext(name: string): Promise<Context> {
  finishReplacements();
  // Another program may be replacing the files.
  const first = await readFiles(name).catch(ignore("UserError"));
  return first ?? delay(replacedWithinMs).then(() => readFiles(name));
}

const replacedWithinMs = 50;

async function readFiles(name: string): Promise<Context> {
  const files = new KeyFiles<FileName>(directoryOf(name));
  const [description, key, cert, authorities] = await Promise.all(fileNames.map((file) => files.read(file)));
  if (typeof description !== "string" || !key || !cert || !authorities) throw missing(name);
  const isOld = Date.now() - statSync(join(directoryOf(name), "context.json")).mtimeMs > updateAfterMs;
  try {
    return contextOf(name, JSON.parse(description) as ContextDescription, { key, cert }, authorities, isOld);
  } catch (error) {
    throw new UserError("INVALID_CONFIG", `the files in ${directoryOf(name)} are damaged: ${String(error)}`, {
      next: "Ask an administrator for a token, and run `blixard login` again.",
    });
  }
}

/** Throws if a text has another form. `isOld`: the context must be updated. */
function contextOf(
  name: string,
  known: ContextDescription,
  keys: TlsKeys,
  authorities: string,
  isOld: boolean,
): Context {
  if (!new X509Certificate(keys.cert).checkPrivateKey(createPrivateKey(keys.key)))
    throw new Error("the key is another one");
  const pems = authorities.match(/-----BEGIN [^]*?-----END CERTIFICATE-----/g) ?? [];
  const cluster = {
    clusterId: known.cluster,
    authorities: pems.map((pem) => new X509Certificate(pem)),
    nodeKeys: new Map(known.nodes.map((node) => [node.id, node.keys])),
    authorityChanged: () => (isOld = true),
  };
  const certificate = new X509Certificate(keys.cert);
  const isRenewalDue = Date.now() - Date.parse(certificate.validFrom) > renewAfterMs;
  const update: Context["update"] = async (ask) => {
    if (!isOld && !isRenewalDue) return;
    const next = isRenewalDue
      ? (await import("../../transport/tls/user-keys.ts")).renewUserKeys(known.user, keys)
      : keys;
    await updateFiles(directoryOf(name), filesOf(known, next, await ask()));
  };
  const expiresMs = Date.parse(certificate.validTo);
  const others = known.nodes.map(({ address }) => address).filter((address) => address !== known.address);
  const security = securityOfUser(keys, cluster);
  return { ...known, name, security, expiresMs, update, addresses: [known.address, ...others] };
}

function missing(name: string): UserError {
  const all = listContexts();
  return new UserError("NOT_FOUND", `there is no context ${name}`, {
    next: all.length === 0 ? "Create one with `blixard login`." : `Use ${all.join(", ")}, or \`blixard login\`.`,
  });
}

type Login = Pick<ContextDescription, "user" | "address">;

function filesOf(
  { user, address }: Login,
  { key, cert }: TlsKeys,
  { clusterId, nodes, authorities }: ContactsResponse,
): Readonly<Record<FileName, string>> {
  const known = nodes.map(({ id, name, address, keys }) => ({ id, name, address, keys }));
  const description: ContextDescription = { cluster: clusterId, user, address, nodes: known };
  return {
    "key.pem": key,
    "cert.pem": cert,
    "ca.pem": authorities.map((certificate) => new X509Certificate(certificate).toString()).join(""),
    "context.json": `${JSON.stringify(description, null, 2)}\n`,
  };
}

/**
 * Replaces the files one by one, if the context still has this key. The key stays, so old and new files fit together,
 * and programs can read them at any time.
 */
async function updateFiles(directory: string, { "key.pem": key, ...files }: Record<FileName, string>): Promise<void> {
  // Stage inside the directory, so that these files vanish with it if a login replaces the context meanwhile.
  const staged = mkdtempSync(join(directory, ".new-"));
  try {
    await new KeyFiles<FileName>(staged).write(files);
    if (readFileSync(join(directory, "key.pem"), "utf8") !== key) return;
    // The time of the last file says when the context was updated.
    for (const file of ["ca.pem", "cert.pem", "context.json"]) renameSync(join(staged, file), join(directory, file));
  } finally {
    rmSync(staged, { recursive: true, force: true });
  }
}

/** Creates or replaces a context. A new key and its certificate must come together, so the directory is replaced. */
export async function writeContext(
  name: string,
  login: Login,
  keys: TlsKeys,
  contacts: ContactsResponse,
): Promise<void> {
  // Several programs may write the same context, so each writes a directory of its own.
  const next = join(contextsDirectory(), `.${name}.${randomBytes(6).toString("hex")}`);
  try {
    await new KeyFiles<FileName>(next).write(filesOf(login, keys, contacts));
    while (!moveIfFree(next, directoryOf(name))) {
      rmSync(`${next}.former`, { recursive: true, force: true });
      moveIfFree(directoryOf(name), `${next}.former`);
    }
    await syncDirectory(contextsDirectory());
  } finally {
    for (const left of [next, `${next}.former`]) rmSync(left, { recursive: true, force: true });
  }
}

/** Returns false if there is a directory at `to`, and true also if another program has moved `from` already. */
function moveIfFree(from: string, to: string): boolean {
  try {
    renameSync(from, to);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOTEMPTY" || code === "EEXIST") return false;
    if (code !== "ENOENT") throw error;
  }
  return true;
}

/** Completes each `writeContext` that was killed after it had moved the former directory away. */
function finishReplacements(): void {
  try {
    for (const former of readdirSync(contextsDirectory())) {
      const [, next, name] = /^(\.(.+)\.[0-9a-f]{12})\.former$/.exec(former) ?? [];
      if (next !== undefined && name !== undefined && moveIfFree(directoryOf(next), directoryOf(name)))
        rmSync(directoryOf(former), { recursive: true, force: true });
    }
  } catch {
    // There are no contexts, or this user cannot change them.
  }
}

export function removeContext(name: string): void {
  if (!listContexts().includes(name)) throw missing(name);
  rmSync(directoryOf(name), { recursive: true });
}
