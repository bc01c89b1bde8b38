/**
 * Keys and certificates of the cluster on one node. The node compares what it has with the replicated state, and asks
 * the leader for the rest. So the same code founds the authority, lets nodes join, renews certificates and continues
 * after a crash.
 */

import { type KeyObject, X509Certificate, createPublicKey } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import { flag, sentences, withFlags } from "../../base/flagged-text.ts";
import { ownCommitMs } from "../../base/time-limits.ts";
import type { Command } from "../../core/state-machine/model/commands.ts";
import { nodeSubject } from "../../core/state-machine/model/access/credential-record.ts";
import { type Authority, clusterOf, listAuthorities, signingPin } from "../../core/state-machine/state/query.ts";
import { type Member, isMember, isVoter, members } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { committedConfiguration } from "../../core/raft/state.ts";
import { fallBack, reportedElsewhere } from "../../base/os/expected-errors.ts";
import { createKeyPair, hashOfKey, isIssuedBy, nodeDays, uriOf } from "../../transport/tls/certificate.ts";
import { certifyAuthority, certifySubject, type Issuer } from "../../transport/tls/certificate-writer.ts";
import type { NodeKeys, OwnKey } from "../../transport/tls/node-keys.ts";
import { resealing } from "./factor-seals.ts";
import { createSealKey, seal, unseal } from "../../transport/tls/sealed-key.ts";
import type { PeerTransport } from "../../transport/peers/transport.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import type { Ports } from "../host/daemon-ports.ts";
import type { OwnIdentity } from "../host/own-identity.ts";
import { oneTimeEnvelope } from "../requests/one-time-envelope.ts";

/** Questions between nodes about keys. */
export type KeyQuestion =
  /** To the leader: create an authority, if there is none. */
  | { readonly kind: "found" }
  /** To the leader: create another authority, or with `finish` remove those before the latest. */
  | { readonly kind: "rotate"; readonly finish: boolean }
  /** To the leader: certify the key of the node that asks. `publicKey` is in DER and base64. */
  | { readonly kind: "certify"; readonly publicKey: string }
  /** To a voter: the key that opens the private key of the authority. Only voters get it. */
  | { readonly kind: "seal-key" };

/** The answer to `certify`. */
export interface Certified {
  /** Certificates of the node and of the authority, in PEM. */
  readonly chain: string;
  /** The authorities that the node should trust, in PEM. Empty while some members have no key. */
  readonly authorities: readonly string[];
}

export interface CertificatesOptions extends Ports<"self" | "groupMember" | "requests" | "clock" | "log"> {
  readonly keys: NodeKeys;
  readonly identity: Pick<OwnIdentity, "clusterId">;
  readonly trace: Pick<TraceWriter, "clock" | "flush" | "observe">;
  readonly transport: () => PeerTransport;
}

const retryAfterMs = 1_000;
const retryPauseMs = 100;
/** A node whose clock is wrong would otherwise renew its certificate again and again. */
const renewEveryMs = 3_600_000;
/** After this time, a voter that has the seal key is probably lost. Before, it may be about to start or to connect. */
const sealKeyWithinMs = 10_000;

export class Certificates {
  readonly #options: CertificatesOptions;
  #work: Promise<void> | null = null;
  #notBeforeMs = 0;
  #renewedMs = -Infinity;
  /** The result of the last check of a signature, which is expensive. */
  #checked: { readonly own: OwnKey; readonly pin: string; readonly isSigned: boolean } | null = null;

  /** The private key of the authority, opened with this seal key. */
  #opened: { readonly pin: string; readonly sealKey: Buffer; readonly key: KeyObject | null } | null = null;

  /** The authority whose seal key no voter has given, and since when. */
  #unopened: { readonly pin: string; readonly sinceMs: number; isLogged: boolean } | null = null;

  constructor(options: CertificatesOptions) {
    this.#options = options;
  }

  /** Runs periodically. */
  maintain(): void {
    const { clock, log } = this.#options;
    if (this.#work !== null || clock() < this.#notBeforeMs) return;
    this.#nextStep()?.catch((error: unknown) => log.debug("the keys are not complete yet", { error: String(error) }));
  }

  /** Creates the certificate authority of the cluster, on the leader, and a key for this node. */
  async found(timeoutMs: number): Promise<void> {
    await this.#options.keys.requireFounderKeys();
    await this.settle(timeoutMs);
  }

  /**
   * Gives keys to a cluster that was created without them. The nodes get them one after the other. Returns the members
   * that have none yet because they are off.
   */
  async secure(timeoutMs: number): Promise<readonly Member[]> {
    const { groupMember, requests, transport, clock, self } = this.#options;
    const deadline = clock() + timeoutMs;
    await requests.linearize(timeoutMs);
    const { leader, role } = groupMember.raft;
    if (role === "Leader" || leader === null) await this.found(deadline - clock());
    else await this.#ask(leader, { kind: "found" });
    for (;;) {
      const missing = this.#membersWithoutKey();
      const isWaiting = missing.some(({ id }) => id === self || transport().connected(id));
      if (!isWaiting || clock() >= deadline) return missing;
      await requests.nextChange(retryPauseMs);
    }
  }

  /**
   * Creates another authority beside the present one; all nodes get certificates of it. With `finish`, removes the
   * earlier ones.
   */
  async rotate(finish: boolean, timeoutMs: number): Promise<void> {
    const { groupMember, requests } = this.#options;
    await requests.linearize(timeoutMs);
    const { leader, role } = groupMember.raft;
    if (role !== "Leader" && leader !== null) await this.#ask(leader, { kind: "rotate", finish });
    else {
      // Wait for the running step, which would consider the new seal key wrong and fetch the old one again.
      while (this.#work !== null) await this.#work.catch(reportedElsewhere);
      await this.#begin(() => (finish ? this.#removeFormer() : this.#addSecondAuthority()));
    }
  }

  async #addSecondAuthority(): Promise<void> {
    const { groupMember, self, keys } = this.#options;
    const refuse = (message: string, next: string): never => {
      throw new UserError("WRONG_STATE", message, { node: self, next });
    };
    const [known] = listAuthorities(groupMember.state);
    if (known === undefined) return refuse("the nodes of this cluster have no keys", "Run `blixard cluster secure`.");
    const [signing, former] = await this.#currentAuthorities(known);
    // If no voter has the seal key, the authority cannot sign any more and must be replaced in any case.
    const canSign = this.#signingKey(signing) !== null || (await this.#fetchSealKey(signing).then(yes, no));
    if (former !== undefined && canSign)
      return refuse("the certificate authority is being replaced", "Run `blixard cluster rotate-ca --finish`.");
    // Use a new seal key, or anyone who has the old one could also open the next authority. The other voters fetch it.
    const formerKey = keys.sealKey;
    const sealKey = createSealKey();
    await keys.useSealKey(sealKey);
    await this.#addAuthority();
    if (formerKey !== null)
      await Promise.all(resealing(groupMember.state, formerKey, sealKey).map((command) => this.#execute(command)));
  }

  async #removeFormer(): Promise<void> {
    const [, ...former] = listAuthorities(this.#options.groupMember.state);
    for (const { pin } of former) await this.#execute({ kind: "authority-remove", pin });
  }

  /** Whether this node can sign certificates of the latest authority. Null: it knows none. */
  get canSign(): boolean | null {
    const [signing] = listAuthorities(this.#options.groupMember.state);
    return signing === undefined ? null : this.#signingKey(signing) !== null;
  }

  /**
   * Returns when this node has a certificate of the authority, if there is one, or at the latest after `timeoutMs`.
   * Throws if no node can sign it.
   */
  async settle(timeoutMs: number): Promise<void> {
    const { clock, requests, log } = this.#options;
    const deadline = clock() + timeoutMs;
    while (clock() < deadline) {
      if (!this.#isUncertified) return;
      const step = this.#nextStep() ?? requests.nextChange(retryPauseMs);
      const ended = step.catch(async (error: unknown) => {
        if (isLasting(error)) throw error;
        log.debug("the keys are not complete yet", { error: String(error) });
        await requests.nextChange(retryPauseMs);
      });
      // A step may take longer than the caller waits.
      await Promise.race([ended, requests.nextChange(retryPauseMs)]);
    }
  }

  /** Answers a question of another node, which has proved its identity. */
  async answer(from: NodeId, question: KeyQuestion): Promise<unknown> {
    if (question.kind === "found") return this.found(ownCommitMs).then(() => null);
    if (question.kind === "rotate") return this.rotate(question.finish, ownCommitMs).then(() => null);
    if (question.kind === "certify") {
      const key = Buffer.from(question.publicKey, "base64");
      return this.#certify(from, createPublicKey({ key, format: "der", type: "spki" }));
    }
    const { keys, groupMember } = this.#options;
    const mayHave = isVoter(committedConfiguration(groupMember.raft).configuration, from) && keys.isClosed;
    return { sealKey: mayHave ? (keys.sealKey?.toString("base64") ?? null) : null };
  }

  /** Starts the next step, unless one is in progress. Returns null if nothing is missing. */
  #nextStep(): Promise<void> | null {
    if (this.#work !== null) return this.#work;
    const step = this.#missing();
    return step === null ? null : this.#begin(step);
  }

  #begin(step: () => Promise<void>): Promise<void> {
    this.#work = step().then(
      () => void (this.#work = null),
      (error: unknown) => {
        this.#work = null;
        this.#notBeforeMs = this.#options.clock() + retryAfterMs;
        throw error;
      },
    );
    return this.#work;
  }

  get #isUncertified(): boolean {
    const { groupMember, keys } = this.#options;
    const [signing] = listAuthorities(groupMember.state);
    return signing === undefined ? keys.sealKey !== null : !this.#isCertified(signing);
  }

  /** Returns the next step toward the keys and certificates that the replicated state requires. */
  #missing(): (() => Promise<void>) | null {
    const { groupMember, keys, self } = this.#options;
    const { raft, state } = groupMember;
    if (clusterOf(state) === undefined) return null;
    const { configuration } = committedConfiguration(raft);
    const [signing] = listAuthorities(state);
    const isLeader = raft.role === "Leader";
    if (signing === undefined) return isLeader && keys.sealKey !== null ? () => this.#addAuthority() : null;
    if (keys.own !== null && !this.#isTrustComplete && this.#membersWithoutKey().length === 0)
      return () => this.#trustAuthorities();
    if (raft.leader === null && !isLeader) return null;
    // Only voters may keep the seal key.
    const isLearner = configuration.learners.some(({ id }) => id === self);
    if (isLearner && keys.sealKey !== null) return () => keys.forgetSealKey();
    const lacksSealKey = isVoter(configuration, self) && this.#signingKey(signing) === null;
    // After `cluster restore`, no node can open the private key of the former authority.
    if (lacksSealKey && isLeader && configuration.voters.length === 1) return () => this.#replaceAuthority();
    // Without the seal key, the leader can sign no certificates, not even its own.
    if (lacksSealKey && isLeader && keys.isClosed) return () => this.#fetchSealKey(signing);
    if (!this.#isCertified(signing) || !keys.isClosed) return () => this.#renew(signing);
    return lacksSealKey ? () => this.#fetchSealKey(signing) : null;
  }

  async #addAuthority(): Promise<void> {
    const { groupMember, keys, identity, self, log } = this.#options;
    const { own, sealKey } = await keys.requireFounderKeys();
    const pair = createKeyPair();
    const pin = hashOfKey(pair.publicKey);
    const certificate = certifyAuthority(identity.clusterId, pair, Date.now()).raw.toString("base64");
    const sealedKey = seal(pair.privateKey, pin, sealKey);
    const after = signingPin(groupMember.state);
    await Promise.all([
      this.#execute({ kind: "authority-add", pin, certificate, sealedKey, after }),
      this.#execute({ kind: "credential-set", subject: nodeSubject(self), publicKey: own.hash }),
    ]);
    log.info("this node created a certificate authority", { pin });
  }

  async #replaceAuthority(): Promise<void> {
    await this.#addAuthority();
    await this.#removeFormer();
  }

  /**
   * All members have keys, so this node refuses plain connections from now on. This needs no signature: the leader may
   * need the seal key of this node before it can sign.
   */
  async #trustAuthorities(): Promise<void> {
    const { groupMember, keys, transport } = this.#options;
    await keys.trust(listAuthorities(groupMember.state).map(certificateOf), true);
    transport().refuseAgain();
  }

  async #renew(signing: Authority): Promise<void> {
    const { groupMember, keys, self, transport, clock } = this.#options;
    const { leader, role } = groupMember.raft;
    const { pair } = await keys.requireOwn();
    // From now on, others may connect by TLS. So remember the authority, also for the time after a crash.
    const [present] = listAuthorities(groupMember.state).map(certificateOf);
    if (keys.authorities.length === 0 && present !== undefined && this.#hasOthers) await keys.trust([present], false);
    const publicKey = pair.publicKey.export({ type: "spki", format: "der" }).toString("base64");
    const { chain, authorities } =
      role === "Leader" || leader === null
        ? await this.#certify(self, pair.publicKey)
        : await this.#ask<Certified>(leader, { kind: "certify", publicKey });
    const wasCertified = this.#isCertified(signing);
    this.#renewedMs = clock();
    if (authorities.length === 0) {
      // Some members have no key yet.
      this.#notBeforeMs = clock() + retryAfterMs;
      return wasCertified ? undefined : keys.useCertificate(chain);
    }
    await keys.useCertificate(
      chain,
      authorities.map((pem) => new X509Certificate(pem)),
      true,
    );
    // All nodes have keys, so plain connections between them must end.
    transport().refuseAgain();
  }

  /** On the leader: certifies a key that the cluster knows. */
  async #certify(node: NodeId, publicKey: KeyObject): Promise<Certified> {
    const { groupMember, identity } = this.#options;
    const { state, raft } = groupMember;
    const { configuration } = committedConfiguration(raft);
    const known = state.credentials.get(nodeSubject(node))?.keys;
    const hash = hashOfKey(publicKey);
    // A member without a key is one of a cluster that is being secured.
    if (known === undefined && isMember(configuration, node))
      await this.#execute({ kind: "credential-set", subject: nodeSubject(node), publicKey: hash });
    else if (known?.includes(hash) !== true)
      throw new UserError("CONFLICT", `node ${node} is known with another key`, {
        next: sentences(
          "Restore its `tls` directory.",
          withFlags`Or remove it, and let it join again, both with ${flag("keep-disks")}.`,
        ),
      });
    const issuer = this.#issuer();
    const uri = uriOf(identity.clusterId, { kind: "node", id: node });
    const certificate = certifySubject(uri, publicKey, issuer, Date.now(), nodeDays);
    const isClosed = this.#membersWithoutKey().length === 0;
    return {
      chain: certificate.toString() + issuer.certificate.toString(),
      authorities: isClosed ? listAuthorities(state).map((authority) => certificateOf(authority).toString()) : [],
    };
  }

  get #hasOthers(): boolean {
    return members(committedConfiguration(this.#options.groupMember.raft).configuration).length > 1;
  }

  #membersWithoutKey(): readonly Member[] {
    const { state, raft } = this.#options.groupMember;
    const { configuration } = committedConfiguration(raft);
    return members(configuration).filter(({ id }) => !state.credentials.has(nodeSubject(id)));
  }

  async #fetchSealKey(signing: Authority): Promise<void> {
    const { groupMember, keys, self, clock, log } = this.#options;
    for (const { id } of committedConfiguration(groupMember.raft).configuration.voters) {
      if (id === self) continue;
      const answer = await this.#ask<{ readonly sealKey: string | null }>(id, { kind: "seal-key" }).catch(
        fallBack(null, "UserError"),
      );
      const key = Buffer.from(answer?.sealKey ?? "", "base64");
      if (unseal(signing.sealedKey, signing.pin, key) === null) continue;
      if (keys.sealKey !== null && (await this.#currentAuthorities(signing))[0].pin !== signing.pin)
        throw new UserError("CONFLICT", "there is a newer authority");
      this.#unopened = null;
      return keys.useSealKey(key);
    }
    if (this.#unopened?.pin !== signing.pin) this.#unopened = { pin: signing.pin, sinceMs: clock(), isLogged: false };
    const error = this.#noSealKey(signing);
    if (isLasting(error) && !this.#unopened.isLogged) {
      this.#unopened.isLogged = true;
      log.warn(error.message, { next: error.place.next });
    }
    throw error;
  }

  #noSealKey(signing: Authority | undefined): UserError {
    const unopened = this.#unopened;
    const isNew = unopened === null || unopened.pin !== signing?.pin;
    if (isNew || this.#options.clock() - unopened.sinceMs < sealKeyWithinMs)
      return new UserError("WRONG_STATE", "this node has no seal key yet, so it cannot sign certificates");
    return new UserError("WRONG_STATE", "no voter that answers can sign certificates", {
      next: "Start the other voters. If they are lost, run `blixard cluster rotate-ca`.",
    });
  }

  /**
   * Returns the authorities when this node has applied all entries that the leader has now. Must be called before a
   * seal key is replaced. After a restart, or a request that got no answer, the entry with the next authority may be in
   * the log, but not applied, and the present seal key may be the only one that opens it.
   */
  async #currentAuthorities(known: Authority): Promise<readonly [Authority, ...Authority[]]> {
    const { groupMember, requests } = this.#options;
    const { pin, certificate, sealedKey } = known;
    // This authority is there already, so the entry changes nothing. A read would not wait for uncommitted entries.
    await this.#execute({ kind: "authority-add", pin, certificate, sealedKey, after: pin });
    await requests.linearize(ownCommitMs);
    const [signing = known, ...former] = listAuthorities(groupMember.state);
    return [signing, ...former];
  }

  /** Returns whether the authority has signed the certificate of this node, and not long ago. */
  #isCertified({ pin, certificate }: Authority): boolean {
    const { keys, clock } = this.#options;
    const { own } = keys;
    if (own === null) return false;
    if (this.#checked?.own !== own || this.#checked.pin !== pin) {
      const authority = new X509Certificate(Buffer.from(certificate, "base64"));
      this.#checked = { own, pin, isSigned: isIssuedBy(own.certificate, authority) };
    }
    const [from, to] = [own.certificate.validFrom, own.certificate.validTo].map(Date.parse) as [number, number];
    const isFresh = Date.now() >= from && Date.now() < from + (to - from) / 3;
    return this.#checked.isSigned && (isFresh || clock() - this.#renewedMs < renewEveryMs);
  }

  /** Returns whether this node trusts the authorities in the replicated state, and no others. */
  get #isTrustComplete(): boolean {
    const { keys, groupMember } = this.#options;
    const { authorities } = groupMember.state;
    return keys.isClosed && keys.pins.length === authorities.size && keys.pins.every((pin) => authorities.has(pin));
  }

  /** Returns the private key of the authority, or null if this node has no seal key that opens it. */
  #signingKey({ pin, sealedKey }: Authority): KeyObject | null {
    const { sealKey } = this.#options.keys;
    if (sealKey === null) return null;
    if (this.#opened?.pin !== pin || this.#opened.sealKey !== sealKey)
      this.#opened = { pin, sealKey, key: unseal(sealedKey, pin, sealKey) };
    return this.#opened.key;
  }

  #issuer(): Issuer {
    const [signing] = listAuthorities(this.#options.groupMember.state);
    const privateKey = signing === undefined ? null : this.#signingKey(signing);
    if (signing === undefined || privateKey === null) throw this.#noSealKey(signing);
    return { certificate: certificateOf(signing), privateKey };
  }

  /** Like all messages between nodes, questions have the sender's logical clock. */
  async #ask<Answer>(node: NodeId, keyQuestion: KeyQuestion): Promise<Answer> {
    const { trace, transport } = this.#options;
    trace.flush();
    const body = Buffer.from(JSON.stringify({ clock: trace.clock, keyQuestion }));
    const reply = await transport().forward(node, "meta", body, ownCommitMs);
    const { clock, answer } = JSON.parse(Buffer.from(reply).toString()) as { clock: number; answer: Answer };
    trace.observe(clock);
    return answer;
  }

  async #execute(command: Command): Promise<void> {
    await this.#options.requests.execute(oneTimeEnvelope(command), ownCommitMs);
  }
}

const yes = (): boolean => true;
const no = (): boolean => false;

/** Returns whether the error needs an operator. Such an error includes advice, and may come from the leader. */
function isLasting(error: unknown): boolean {
  return error instanceof UserError && error.code === "WRONG_STATE" && error.place.next !== undefined;
}

export function certificateOf({ certificate }: Pick<Authority, "certificate">): X509Certificate {
  return new X509Certificate(Buffer.from(certificate, "base64"));
}
