/** Checks an export of either form while it reads the file once. */

import { UserError } from "../base/errors.ts";
import type { TraceLine } from "../trace/event.ts";
import { readEvidenceLines, type TracesHead, tracesForm } from "../trace/exports/evidence.ts";
import { LineFile } from "../trace/reading/line-file.ts";
import { NodeOrder } from "../trace/reading/node-order.ts";
import { ChainReader } from "../trace/exports/record-chain.ts";
import type { TraceGap } from "../trace/transfer/trace-period.ts";
import { bodyProblem } from "./record-schema.ts";
import {
  type CheckedExport,
  type ClusterHead,
  clusterForm,
  type ExportCounts,
  type ExportRecord,
  type ExportSignature,
  recordKinds,
  type Signer,
} from "./records.ts";
import { checkSignature } from "./signature.ts";

export interface ReadOptions {
  /** Fingerprints of authorities. If there is one, a node of one of them must have signed the export. */
  readonly signers?: readonly string[];
  /** Gets records before the whole file is verified, so the caller must discard them if `readExport` throws. */
  readonly onRecord?: (record: ExportRecord) => void;
}

/** Checks all hashes, each record against the schema, the order and number of the records, and the signature. */
export function readExport(path: string, { signers = [], onRecord = () => {} }: ReadOptions = {}): CheckedExport {
  const file = new LineFile(path);
  try {
    const chain = new ChainReader(file);
    const head = readHead(chain);
    const isSigned = head.form === clusterForm && head.signed;
    if (!isSigned && signers.length > 0) throw unsignedError(file.path);
    onRecord({ kind: "head", body: head });
    let isFormerMember = isSigned && !namesAsMember(head, head.created.node);
    let founding: Pick<CheckedExport, "foundingMs"> = {};
    const follow = (record: ExportRecord): void => {
      isFormerMember ||= isSigned && isRemovalOf(record, head.created.node);
      if (record.kind === "event" && record.body.kind === "cluster" && record.body.what === "initialized")
        founding = { foundingMs: record.body.timeMs };
      onRecord(record);
    };
    const counts = head.form === clusterForm ? readRecords(chain, head, follow) : readLines(chain, head, follow);
    const signer = isSigned
      ? { ...readSignature(chain, head, signers), ...(isFormerMember && { isFormerMember }) }
      : null;
    chain.requireEnd();
    return { head, ...counts, ...founding, hash: chain.hash, signer };
  } finally {
    file.close();
  }
}

function namesAsMember({ members }: ClusterHead, id: string): boolean {
  return members.some(({ node, role }) => node === id && role !== "former");
}

/** Whether the record is the removal of node `id`. A removal is final: the node never rejoins with that id. */
function isRemovalOf({ kind, body }: ExportRecord, id: string): boolean {
  return kind === "event" && body.kind === "member" && body.what === "removed" && body.node === id;
}

function readHead(chain: ChainReader): ClusterHead | TracesHead {
  const { body } = chain.next(["head"]);
  const { form, redacted, group } = (body ?? {}) as Readonly<Record<string, unknown>>;
  if (form === tracesForm) return { form, redacted: redacted === true, group: group === null ? null : String(group) };
  if (form !== clusterForm) {
    const what = `the form is ${JSON.stringify(form)}, and ${tracesForm} and ${clusterForm} are known`;
    throw chain.fault(what, "Check it with the release of blixard that wrote it.");
  }
  requireSchema(chain, "head", body);
  return body as ClusterHead;
}

function readLines(chain: ChainReader, head: TracesHead, onRecord: (record: ExportRecord) => void): ExportCounts {
  const lines = readEvidenceLines(chain, head, (body) => onRecord({ kind: "line", body }));
  return { lines, events: 0, gaps: 0, acknowledgements: 0 };
}

function readRecords(chain: ChainReader, head: ClusterHead, onRecord: (record: ExportRecord) => void): ExportCounts {
  const counts = { lines: 0, events: 0, gaps: 0, acknowledgements: 0, roles: 0, protections: 0 };
  const orders = new LineOrders(chain.file, head);
  let allowed = recordKinds.slice(1);
  for (;;) {
    const { kind, body } = chain.next(allowed);
    requireSchema(chain, kind, body);
    if (kind === "end") {
      requireCounts(chain, { roles: 0, protections: 0, ...(body as ExportCounts) }, counts);
      return body as ExportCounts;
    }
    if (kind !== allowed[0]) allowed = allowed.slice(allowed.indexOf(kind));
    const record = { kind, body } as ExportRecord;
    if (record.kind === "gap" && record.body.of === "lines") orders.addGap(record.body);
    // If the file contains only one group, the sequence numbers have gaps.
    if (record.kind === "line" && head.group === null) orders.check(record.body);
    if (kind !== "head" && kind !== "checkpoint") counts[`${kind}s`]++;
    onRecord(record);
  }
}

function requireCounts(chain: ChainReader, told: ExportCounts, found: ExportCounts): void {
  for (const name of Object.keys(found) as (keyof ExportCounts)[])
    if (told[name] !== found[name])
      throw chain.fault(`it tells of ${told[name]} ${name}, and ${found[name]} are there`);
}

function readSignature(chain: ChainReader, head: ClusterHead, signers: readonly string[]): Signer {
  const text = chain.nextText();
  if (text === undefined) throw chain.cutOff("its signature");
  const [, body] = /^\{"kind":"signature","body":(.*)\}$/.exec(text) ?? [];
  if (body === undefined) throw chain.fault("the signature must follow the end, but this line is not a signature");
  const found = chain.parse(body);
  requireSchema(chain, "signature", found);
  return checkSignature(found as ExportSignature, { path: chain.file.path, head, sha256: chain.sha256 }, signers);
}

function requireSchema(chain: ChainReader, kind: string, body: unknown): void {
  const problem = bodyProblem(kind, body);
  if (problem !== null) throw chain.fault(problem);
}

function unsignedError(path: string): UserError {
  return new UserError("EXPORT_UNSIGNED", `${path}: the export is not signed, so nobody vouches for it`, {
    next: "Ask for an export that a cluster with keys has made: `blixard trace export --audit FILE`, without paths.",
  });
}

/** The lines of a node are complete after the checkpoint, except for those that a gap names. */
class LineOrders {
  readonly #file: LineFile;
  readonly #hasCheckpoint: boolean;
  readonly #orders = new Map<string, NodeOrder>();
  readonly #gaps: TraceGap[] = [];

  constructor(file: LineFile, { checkpoint }: ClusterHead) {
    this.#file = file;
    this.#hasCheckpoint = checkpoint !== null;
  }

  addGap(gap: TraceGap): void {
    this.#gaps.push(gap);
  }

  check(line: TraceLine): void {
    const { node, seq } = line;
    const isHeader = line.event === "Header";
    let order = this.#orders.get(node);
    // With a checkpoint, accept any first line number. `verify` compares it with the position in the checkpoint.
    if (order === undefined) this.#orders.set(node, (order = new NodeOrder(node, this.#hasCheckpoint ? seq - 1 : 0)));
    const gap = isHeader ? this.#gaps.find((one) => one.node === node && one.toSeq === seq - 1) : undefined;
    if (gap !== undefined) order.skip(gap.fromSeq, seq - 1);
    order.check(line, this.#file.path, this.#file.number, isHeader);
  }
}
