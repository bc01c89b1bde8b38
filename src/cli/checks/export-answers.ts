/** The answers of `trace export --audit` and `trace check-export`. */

import { nameAmong } from "../../trace/render.ts";
import { exportWarnings } from "../../audit/export-warnings.ts";
import { type CheckedExport, type ClusterHead, clusterForm } from "../../audit/records.ts";
import { counted } from "../../base/counted.ts";
import type { Answer } from "../terminal/answer.ts";
import { printable } from "../../client/values/printable.ts";

/** `whyUnsigned` is a sentence for the case that the export has no signature. */
export function writtenAnswer(written: CheckedExport, path: string, whyUnsigned: string): Answer {
  const { head, signer } = written;
  if (head.form !== clusterForm || signer === null) {
    const what = `written to ${path}. Keep the hash in another place: it covers the whole file`;
    return answerOf(written, what, `The export is not signed: ${whyUnsigned}.`);
  }
  const signed = `Signed by ${signerName(head)}. Give the auditor this fingerprint, separately from the file:`;
  return answerOf(written, `written to ${path}`, `${signed} ${signer.fingerprint}`);
}

export function checkedAnswer(checked: CheckedExport, unpack: string | undefined): Answer {
  const { head, signer } = checked;
  const where = unpack === undefined ? "" : `; the traces are in ${unpack}, for \`blixard verify\``;
  const what = `every hash, every line and the count are right${where}`;
  if (head.form !== clusterForm || signer === null) {
    const compare = `${what}. Compare the hash with the one that was kept elsewhere`;
    return answerOf(checked, compare, "Nobody vouches for this file: it is not signed.");
  }
  const signature = signer.isTrusted
    ? `The signature is right: ${signerName(head)} made it, under the authority ${signer.fingerprint}.`
    : "Nobody vouches for this file: it has a signature, but anybody can make one. Get the fingerprint of the cluster's authority from its administrator, and give it with --signer.";
  return answerOf(checked, what, signature);
}

function answerOf(found: CheckedExport, what: string, signature: string): Answer {
  const { head, lines, hash, signer } = found;
  const { redacted } = head;
  const ofCluster = head.form === clusterForm ? clusterJson(found, head) : {};
  const trust = signer?.isTrusted === true ? { signer: signer.fingerprint } : {};
  const warnings = exportWarnings(found);
  return {
    json: {
      ok: true,
      lines,
      hash,
      redacted,
      signed: signer !== null,
      ...ofCluster,
      ...trust,
      ...(warnings.length > 0 && { warnings }),
    },
    text: () =>
      [
        `${lines} lines${redacted ? ", names redacted" : ""}: ${what}.`,
        ...(head.form === clusterForm ? clusterLines(found, head) : []),
        signature,
        ...warnings.map((warning) => `Warning: ${warning}`),
        `sha256 ${hash}`,
      ]
        .map(printable)
        .join("\n"),
  };
}

function clusterJson({ events, gaps, acknowledgements }: CheckedExport, head: ClusterHead): object {
  const { cluster, period, created, members, release, specification, sourceAddresses } = head;
  return { events, gaps, acknowledgements, cluster, period, created, members, release, specification, sourceAddresses };
}

function clusterLines({ events, gaps, acknowledgements }: CheckedExport, head: ClusterHead): readonly string[] {
  const { fromMs, toMs } = head.period;
  const period = `from ${fromMs === null ? "its oldest data" : timeText(fromMs)} until ${timeText(toMs)}`;
  const counts = [counted(events, "event"), counted(acknowledgements, "acknowledged violation"), counted(gaps, "gap")];
  const omitted = "Source addresses are omitted, because no admin has made the export.";
  return [
    `Cluster ${head.cluster.id}, ${period}: ${counts.join(", ")}.`,
    ...(head.sourceAddresses === "omitted" ? [omitted] : []),
  ];
}

function signerName({ members, created }: ClusterHead): string {
  return `node ${nameAmong(members, created.node)}`;
}

const timeText = (timeMs: number): string => `${new Date(timeMs).toISOString().slice(0, 19).replace("T", " ")} UTC`;
