/** The key and certificate with which this node serves the web console, and on the leader their authority. */

import { type KeyObject, X509Certificate, createPrivateKey, createPublicKey } from "node:crypto";
import { readFile, stat } from "node:fs/promises";
import { isIP } from "node:net";
import { createSecureContext } from "node:tls";
import { ownCommitMs } from "../../base/time-limits.ts";
import { type WebAuthority, type WebSettings, webKey } from "../../core/state-machine/model/access/web-record.ts";
import { type Configuration, type Member, allVoters, members } from "../../core/raft/configuration.ts";
import { parseAddress } from "../../transport/address.ts";
import type { TlsKeys } from "../../transport/access/security.ts";
import { createKeyPair, hashOfKey } from "../../transport/tls/certificate.ts";
import type { NodeKeys } from "../../transport/tls/node-keys.ts";
import { seal, unseal } from "../../transport/tls/sealed-key.ts";
import { certifyWebAuthority, certifyWebServer } from "../../transport/tls/web-certificate.ts";
import type { Ports } from "../host/daemon-ports.ts";
import { oneTimeEnvelope } from "../requests/one-time-envelope.ts";
import { certificateOf } from "../membership/certificates.ts";

export interface WebKeyParts extends Ports<"groupMember" | "requests" | "wallClock"> {
  readonly keys: Pick<NodeKeys, "sealKey">;
  readonly identity: { readonly clusterId: string };
}

const renewAfterMs = 30 * 86_400_000;
const mostFileBytes = 1024 * 1024;

/** Returns the names and addresses at which browsers may reach these nodes. */
function hostsOf(nodes: readonly Member[], { urls = [] }: WebSettings): readonly string[] {
  const own = nodes.flatMap(({ name, address }) => [name, parseAddress(address).host]);
  const shared = urls.map((url) => new URL(url).hostname.replace(/^\[|\]$/g, ""));
  const hosts = [...own, ...shared, "localhost", "127.0.0.1"].map((host) => host.toLowerCase());
  // Certificates cannot hold other names, and browsers read a name that ends with a number as an address.
  const isHostName = (host: string): boolean =>
    /^([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)*(?!\d+$)[a-z0-9-]*[a-z0-9]$/.test(host);
  return [...new Set(hosts)].filter((host) => isIP(host) !== 0 || isHostName(host)).sort();
}

/** Returns the host names that the authority covers. Those of former voters stay, because they may vote again. */
export function authorityNames(
  configuration: Configuration,
  settings: WebSettings,
  before: readonly string[],
): readonly string[] {
  const needed = hostsOf(allVoters(configuration), settings);
  const kept = hostsOf(members(configuration), settings).filter((host) => before.includes(host));
  return [...new Set([...needed, ...kept.slice(0, 100)])].sort();
}

export class WebKeys {
  readonly #parts: WebKeyParts;
  #issued: { readonly basis: string; readonly atMs: number; readonly keys: TlsKeys } | null = null;
  #read: TlsKeys | null = null;

  constructor(parts: WebKeyParts) {
    this.#parts = parts;
  }

  /**
   * Makes the authority cover the voters. It keeps its key, so a browser that trusts its former certificate still
   * accepts the former nodes.
   */
  async maintainAuthority(configuration: Configuration, settings: WebSettings): Promise<void> {
    const { groupMember, requests, keys, identity, wallClock } = this.#parts;
    const { sealKey } = keys;
    if (sealKey === null) return;
    const before = groupMember.state.web.get(webKey)?.authority;
    const names = authorityNames(configuration, settings, before?.names ?? []);
    const known = before === undefined ? null : this.#open(before);
    const isFit = before !== undefined && known !== null && String(before.names) === String(names);
    if (isFit && Date.parse(known.certificate.validTo) > wallClock() + 12 * renewAfterMs) return;
    const { privateKey } = known ?? createKeyPair();
    const publicKey = createPublicKey(privateKey);
    const certificate = certifyWebAuthority(identity.clusterId, { privateKey, publicKey }, names, wallClock());
    const sealedKey = seal(privateKey, hashOfKey(publicKey), sealKey);
    const authority = { certificate: certificate.raw.toString("base64"), sealedKey, names };
    await requests.execute(
      oneTimeEnvelope({ kind: "web-authority", authority, after: before?.index ?? null }),
      ownCommitMs,
    );
  }

  /** Returns keys that the authority has certified; null while it does not cover this node, or cannot sign here. */
  issued(self: Member, settings: WebSettings): TlsKeys | null {
    const { groupMember, wallClock } = this.#parts;
    const authority = groupMember.state.web.get(webKey)?.authority;
    const hosts = hostsOf([self], settings);
    if (authority === undefined || !hosts.every((host) => authority.names.includes(host))) return null;
    // The certificate stays when only the names of the authority change, because browsers may have an exception for it.
    const basis = `${hashOfKey(certificateOf(authority).publicKey)} ${hosts}`;
    const nowMs = wallClock();
    const ageMs = nowMs - (this.#issued?.atMs ?? 0);
    if (this.#issued?.basis === basis && ageMs > -60_000 && ageMs < renewAfterMs) return this.#issued.keys;
    const issuer = this.#open(authority);
    if (issuer === null) return null;
    const { publicKey, privateKey } = createKeyPair();
    const cert = certifyWebServer(hosts, publicKey, issuer, nowMs).toString();
    const keys = { key: privateKey.export({ type: "pkcs8", format: "pem" }) as string, cert };
    this.#issued = { basis, atMs: nowMs, keys };
    return keys;
  }

  /** Returns the content of the files. Throws if a server could not use it. */
  async read(files: NonNullable<WebSettings["files"]>): Promise<TlsKeys> {
    const [cert = "", key = ""] = await Promise.all([files.certificate, files.key].map(readSmallFile));
    if (this.#read?.cert === cert && this.#read.key === key) return this.#read;
    try {
      createSecureContext({ cert, key });
      if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) throw new Error("the key differs");
    } catch (error) {
      const reason = (error as Error & { readonly reason?: string }).reason ?? String(error);
      throw new Error(`${files.certificate} and ${files.key} are not a certificate and its key in PEM: ${reason}`, {
        cause: error,
      });
    }
    return (this.#read = { cert, key });
  }

  #open(authority: WebAuthority): { readonly certificate: X509Certificate; readonly privateKey: KeyObject } | null {
    const { sealKey } = this.#parts.keys;
    const certificate = certificateOf(authority);
    const privateKey = sealKey === null ? null : unseal(authority.sealedKey, hashOfKey(certificate.publicKey), sealKey);
    return privateKey === null ? null : { certificate, privateKey };
  }
}

/** A pipe or a device would block one of the threads that write the log. */
async function readSmallFile(path: string): Promise<string> {
  const found = await stat(path).catch(({ code }: NodeJS.ErrnoException) => {
    throw new Error(`${path} cannot be read: ${code === "ENOENT" ? "there is no such file" : code}`);
  });
  if (!found.isFile() || found.size > mostFileBytes) throw new Error(`${path} is not a file of at most 1 MiB`);
  return readFile(path, "utf8");
}
