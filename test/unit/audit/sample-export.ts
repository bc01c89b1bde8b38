/** Exports with the lines of a sample run, signed by a real authority. */

import { createHash } from "node:crypto";
import { resolve } from "node:path";
import { type ExportContent, exportText } from "../../../src/audit/export-writer.ts";
import { type ClusterHead, clusterForm, type ExportEvent } from "../../../src/audit/records.ts";
import { fingerprintOf, type SigningKey, signatureLine } from "../../../src/audit/signature.ts";
import { openRun } from "../../../src/trace/reading/merge.ts";
import { ChainWriter } from "../../../src/trace/exports/record-chain.ts";
import { findRuns } from "../../../src/trace/reading/trace-files.ts";
import { createKeyPair, uriOf } from "../../../src/transport/tls/certificate.ts";
import { certifyAuthority, certifySubject } from "../../../src/transport/tls/certificate-writer.ts";
import type { Json } from "../../system/support/program.ts";

const sample = resolve(import.meta.dirname, "../../samples/accepted/leader-killed");
const run = openRun(findRuns([sample])[0]!, { schema: true, allowTorn: false, warn: () => {} });
export const sampleLines = [...run.lines];
export const signingNode = run.nodes[0]!.node;
export const clusterId = "0b9c7c2e-5a53-4d0e-9c55-7d1f0c3a9e11";
/** All certificates of nodes from this time have expired. */
export const signedMs = Date.UTC(2021, 9, 1);

export class SampleAuthority {
  readonly #keys = createKeyPair();
  readonly certificate = certifyAuthority(clusterId, this.#keys, signedMs - 86_400_000);
  readonly fingerprint = fingerprintOf(this.certificate);

  issue(uri = uriOf(clusterId, { kind: "node", id: signingNode }), issuedMs = signedMs): SigningKey {
    const { publicKey, privateKey } = createKeyPair();
    const issuer = { certificate: this.certificate, privateKey: this.#keys.privateKey };
    return {
      privateKey,
      certificate: certifySubject(uri, publicKey, issuer, issuedMs, 365),
      authority: this.certificate,
    };
  }
}

export const sampleHead: ClusterHead = {
  form: clusterForm,
  redacted: false,
  group: null,
  cluster: { id: clusterId, epoch: 1 },
  period: { fromMs: null, toMs: signedMs },
  created: { timeMs: signedMs, by: "alice", node: signingNode },
  members: run.nodes.map(({ node, name }) => ({ node, name, role: "voter" })),
  release: "0.3.0",
  specification: "0".repeat(64),
  checkpoint: null,
  lastClock: null,
  sourceAddresses: "included",
  signed: true,
};

export const sampleEvent: ExportEvent = {
  epoch: 1,
  index: 7,
  place: 0,
  timeMs: signedMs - 60_000,
  kind: "vm",
  what: "delete-asked",
  subject: "web",
  vm: "7d0e8d0a-1111-4222-8333-444455556666",
  node: signingNode,
  text: "",
  by: "alice",
  credential: "key:a1b2c3d4e5f6",
  source: "192.0.2.7",
  request: "ticket-4711/1",
};

/** Returns the text of an export without its signature. */
export function sampleText(changes: Partial<ExportContent> = {}): string {
  const content: ExportContent = {
    head: sampleHead,
    checkpoint: "",
    gaps: [{ of: "events", fromMs: null, toMs: signedMs - 120_000, reason: "They have expired." }],
    acknowledgements: [
      { timeMs: signedMs - 1, by: "alice", text: "ask bob", lines: [{ node: signingNode, seq: 3, law: "Apply" }] },
    ],
    roles: [],
    events: [sampleEvent, { ...sampleEvent, index: 8, what: "deleted", by: "", credential: "", source: "" }],
    lines: sampleLines,
    ...changes,
  };
  return [...exportText(content)].join("");
}

export function signed(text: string, key: SigningKey): string {
  return text + signatureLine(createHash("sha256").update(text).digest("hex"), key);
}

export interface ParsedRecord {
  kind: string;
  body: Json;
}

export function recordsIn(text: string): ParsedRecord[] {
  return text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as ParsedRecord);
}

/** Changes the records, and corrects the counts and all hashes of the chain. A signature stays as it is. */
export function hashedAgain(text: string, change: (records: ParsedRecord[]) => unknown): string {
  const records = recordsIn(text);
  change(records);
  const count = (wanted: string): number => records.filter(({ kind }) => kind === wanted).length;
  const counts = { lines: count("line"), events: count("event"), gaps: count("gap") };
  const chain = new ChainWriter();
  const lineOf = ({ kind, body }: ParsedRecord): string =>
    kind === "signature"
      ? `${JSON.stringify({ kind, body })}\n`
      : chain.add(kind, kind === "end" ? { ...body, ...counts } : body);
  return records.map(lineOf).join("");
}
