/** Keys and certificates of this node, in memory and on disk. */

import { X509Certificate, createPrivateKey, createPublicKey, randomUUID } from "node:crypto";
import { oldDirectoryAdvice, UserError } from "../../base/errors.ts";
import { SerialQueue } from "../../base/serial-queue.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { type KeyPair, createKeyPair, hashOfKey, isIssuedBy, uriOf } from "./certificate.ts";
import { certifyOwnKey } from "./certificate-writer.ts";
import { KeyFiles } from "./key-files.ts";
import { createSealKey } from "./sealed-key.ts";
import type { TlsKeys } from "../access/security.ts";

/** Key and certificate of this node. */
export interface OwnKey {
  readonly pair: KeyPair;
  /** SHA-256 of the public key. */
  readonly hash: string;
  readonly certificate: X509Certificate;
  readonly tls: TlsKeys;
}

export class NodeKeys {
  readonly #node: NodeId;
  readonly #directory: string;
  readonly #files: KeyFiles<"node.key" | "node.pem" | "ca.pem" | "seal.key">;
  #own: OwnKey | null = null;
  #authorities: readonly X509Certificate[] = [];
  #pins: readonly string[] = [];
  #isClosed = false;
  #sealKey: Buffer | null = null;
  /** Changes wait for each other, so that the files always belong together. */
  readonly #changes = new SerialQueue();

  private constructor(node: NodeId, directory: string) {
    this.#node = node;
    this.#directory = directory;
    this.#files = new KeyFiles(directory);
  }

  /** Reads the keys in `directory`, which need not exist. */
  static async load(node: NodeId, directory: string): Promise<NodeKeys> {
    const keys = new NodeKeys(node, directory);
    await keys.#load();
    return keys;
  }

  /** Null until this node has founded or joined a cluster with a certificate authority. */
  get own(): OwnKey | null {
    return this.#own;
  }

  /** Authorities that this node trusts, besides those in the replicated state. */
  get authorities(): readonly X509Certificate[] {
    return this.#authorities;
  }

  /** True if all nodes of the cluster have keys, so that this one refuses plain connections of others. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** SHA-256 of the public keys of these authorities. */
  get pins(): readonly string[] {
    return this.#pins;
  }

  /** Key that opens the private key of the authority. Only voters have it. */
  get sealKey(): Buffer | null {
    return this.#sealKey;
  }

  /** Returns the key of this node. Creates it at the first call. */
  requireOwn(): Promise<OwnKey> {
    return this.#changes.run(() => this.#requireOwn());
  }

  async #requireOwn(): Promise<OwnKey> {
    if (this.#own !== null) return this.#own;
    const pair = createKeyPair();
    await this.#files.write({ "node.key": pemOf(pair) });
    return (this.#own = this.#certified(pair));
  }

  /**
   * `chain`: the certificate of this node, and that of the authority, with which joining nodes verify the cluster.
   * `trusted`: the authorities that this node trusts from now on. `closed`: the new value of `isClosed`.
   */
  useCertificate(chain: string, trusted?: readonly X509Certificate[], closed?: boolean): Promise<void> {
    return this.#changes.run(async () => {
      const authorities = trusted ?? this.#authorities;
      const isClosed = closed ?? this.#isClosed;
      const { pair } = await this.#requireOwn();
      await this.#files.write({ "node.pem": chain, "ca.pem": textOfAuthorities(authorities, isClosed) });
      this.#own = ownKeyOf(pair, chain);
      this.#trust(authorities, isClosed);
    });
  }

  trust(authorities: readonly X509Certificate[], isClosed: boolean): Promise<void> {
    return this.#changes.run(async () => {
      if (isClosed === this.#isClosed && String(authorities) === String(this.#authorities)) return;
      await this.#files.write({ "ca.pem": textOfAuthorities(authorities, isClosed) });
      this.#trust(authorities, isClosed);
    });
  }

  useSealKey(key: Buffer): Promise<void> {
    return this.#changes.run(async () => {
      await this.#files.write({ "seal.key": textOf(key) });
      this.#sealKey = key;
    });
  }

  /** Deletes the seal key of a node that has left the cluster. */
  async forgetSealKey(): Promise<void> {
    if (this.#sealKey === null) return;
    await this.#files.remove("seal.key");
    this.#sealKey = null;
  }

  /** Returns the keys with which a node founds a cluster. Creates those that are missing. */
  requireFounderKeys(): Promise<{ readonly own: OwnKey; readonly sealKey: Buffer }> {
    return this.#changes.run(async () => {
      if (this.#own === null || this.#sealKey === null) {
        const pair = this.#own?.pair ?? createKeyPair();
        const sealKey = this.#sealKey ?? createSealKey();
        await this.#files.write({ "node.key": pemOf(pair), "seal.key": textOf(sealKey) });
        this.#own ??= this.#certified(pair);
        this.#sealKey = sealKey;
      }
      return { own: this.#own, sealKey: this.#sealKey };
    });
  }

  /**
   * Reads the files again, for new connections. `isKnown` says whether the cluster knows the hash of a key of this
   * node. Returns false if the files are the same. Files with which the node could not connect are refused, and nothing
   * changes.
   */
  reload(isKnown: (hash: string) => boolean): Promise<boolean> {
    return this.#changes.run(async () => {
      const refuse = (problem: string): never => {
        throw new UserError("INVALID_CONFIG", `the keys in ${this.#directory} were not taken over: ${problem}`, {
          next: "Restore the files. The daemon continues with the keys that it has.",
        });
      };
      const read = await NodeKeys.load(this.#node, this.#directory).catch((error: Error) => refuse(error.message));
      const problem = this.#problemOf(read, isKnown);
      if (problem !== null) refuse(problem);
      if (this.#text === read.#text) return false;
      this.#own = read.#own;
      this.#sealKey = read.#sealKey;
      this.#trust(read.#authorities, read.#isClosed);
      return true;
    });
  }

  /** Returns why the reloaded keys `read` cannot replace the present ones, or null. */
  #problemOf(read: NodeKeys, isKnown: (hash: string) => boolean): string | null {
    if (this.#own !== null && read.#own === null) return "node.key is missing";
    if (this.#authorities.length > 0 && read.#authorities.length === 0) return "ca.pem has no certificate";
    if (this.#sealKey !== null && read.#sealKey === null) return "seal.key is missing";
    if (read.#own !== null && read.#own.hash !== this.#own?.hash && !isKnown(read.#own.hash))
      return "the cluster does not know the key in node.key";
    return this.#isCertified && !read.#isCertified ? "node.pem has no certificate of the cluster for node.key" : null;
  }

  /** True if one of the authorities has signed the certificate of this node. */
  get #isCertified(): boolean {
    const own = this.#own;
    return own !== null && this.#authorities.some((authority) => isIssuedBy(own.certificate, authority));
  }

  /** All keys and certificates, for comparison. A certificate that this node has signed itself is new at each load. */
  get #text(): string {
    const certificate = this.#isCertified ? this.#own?.tls.cert : null;
    return JSON.stringify([this.#own?.hash, certificate, this.#authorities.map(String), this.#isClosed, this.#sealKey]);
  }

  async #load(): Promise<void> {
    const [key, certificate, authorities, sealKey] = await Promise.all(
      (["node.key", "node.pem", "ca.pem", "seal.key"] as const).map((name) => this.#files.read(name)),
    );
    try {
      if (typeof key === "string") {
        const privateKey = createPrivateKey(key);
        const pair = { privateKey, publicKey: createPublicKey(privateKey) };
        const own = typeof certificate === "string" ? ownKeyOf(pair, certificate) : null;
        // After a crash, the certificate may be of another key.
        this.#own = own?.certificate.checkPrivateKey(privateKey) === true ? own : this.#certified(pair);
      }
      const pems = authorities?.match(/-----BEGIN [^]*?-----END CERTIFICATE-----/g) ?? [];
      const isClosed = pems.length > 0 && authorities?.includes(openNote) === false;
      this.#trust(
        pems.map((pem) => new X509Certificate(pem)),
        isClosed,
      );
    } catch (error) {
      throw new UserError("INVALID_CONFIG", `a key in ${this.#directory} cannot be read: ${String(error)}`, {
        next: `Restore the file, or let this node join again with a new data directory. ${oldDirectoryAdvice}`,
      });
    }
    this.#sealKey = typeof sealKey === "string" ? Buffer.from(sealKey, "base64") : null;
  }

  #trust(authorities: readonly X509Certificate[], isClosed: boolean): void {
    this.#isClosed = isClosed;
    this.#authorities = authorities;
    this.#pins = authorities.map(({ publicKey }) => hashOfKey(publicKey));
  }

  /** Until the authority has certified the key, the node signs its certificate itself. */
  #certified(pair: KeyPair): OwnKey {
    return ownKeyOf(pair, certifyOwnKey(uriOf("", { kind: "node", id: this.#node }), pair, Date.now()).toString());
  }
}

/** Returns a throwaway key with a self-signed certificate, for calls that need no authentication. */
export function temporaryKeys(): TlsKeys {
  const pair = createKeyPair();
  return ownKeyOf(pair, certifyOwnKey(uriOf("", { kind: "node", id: randomUUID() }), pair, Date.now()).toString()).tls;
}

function ownKeyOf(pair: KeyPair, chain: string): OwnKey {
  const tls = { key: pemOf(pair), cert: chain };
  return { pair, hash: hashOfKey(pair.publicKey), certificate: new X509Certificate(chain), tls };
}

/** Line in `ca.pem` while a cluster is being secured. Programs ignore text outside of certificates. */
const openNote = "Some nodes have no keys yet, so plain connections are accepted.\n";

function textOfAuthorities(authorities: readonly X509Certificate[], isClosed: boolean): string {
  return (isClosed ? "" : openNote) + authorities.join("");
}

const textOf = (key: Buffer): string => `${key.toString("base64")}\n`;

const pemOf = ({ privateKey }: KeyPair): string => privateKey.export({ type: "pkcs8", format: "pem" }) as string;
