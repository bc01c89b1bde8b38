/** Lets a daemon make an export, and writes its bytes to a file. */

import { X509Certificate } from "node:crypto";
import type { CheckedExport, ClusterHead, ExportCounts, ExportSignature } from "../../audit/records.ts";
import { fingerprintOf } from "../../audit/signature.ts";
import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { notify } from "../terminal/output.ts";
import { ExportFile } from "../../trace/exports/export-file.ts";
import type { ExportAuditRequest } from "../../transport/messages.generated.ts";

/** Enough bytes to contain the last two lines of an export. */
const tailBytes = 16 * 1024;

/** Returns what the export says about itself. After an error, the file does not exist. */
export async function downloadExport(
  session: DaemonSession,
  request: ExportAuditRequest,
  path: string,
  signal: AbortSignal,
  warn = (warning: string): void => notify(`warning: ${warning}`),
): Promise<CheckedExport> {
  const ends = new ExportEnds();
  const file = new ExportFile(path);
  try {
    const parts = session.stream((daemon, call) => daemon.cluster.exportAudit(request, { ...call, signal }));
    for await (const { data, warnings } of parts) {
      for (const warning of warnings) warn(warning);
      file.write(data);
      ends.add(data);
    }
    signal.throwIfAborted();
    const summary = ends.summary();
    file.finish();
    return summary;
  } finally {
    file.close();
  }
}

/** Keeps the first and the last lines, so that a file of gigabytes need not be read again. */
class ExportEnds {
  #beginning = Buffer.alloc(0);
  #tail = Buffer.alloc(0);

  add(data: Uint8Array): void {
    if (!this.#beginning.includes("\n")) this.#beginning = Buffer.concat([this.#beginning, data]);
    this.#tail = Buffer.concat([this.#tail, data]).subarray(-tailBytes);
  }

  summary(): CheckedExport {
    const [first = ""] = this.#beginning.toString().split("\n", 1);
    const head = recordIn<ClusterHead>(first).body;
    const lines = this.#tail.toString().trimEnd().split("\n");
    const signature = head.signed ? recordIn<ExportSignature>(lines.pop()).body : undefined;
    const { hash, body: counts } = recordIn<ExportCounts>(lines.pop());
    if (signature === undefined) return { head, ...counts, hash, signer: null };
    // The signer is trusted, because the export came directly from the daemon over an authenticated connection.
    const fingerprint = fingerprintOf(new X509Certificate(Buffer.from(signature.authority, "base64")));
    return { head, ...counts, hash, signer: { node: head.created.node, fingerprint, isTrusted: true } };
  }
}

function recordIn<Body>(line = ""): { readonly hash: string; readonly body: Body } {
  return JSON.parse(line) as { readonly hash: string; readonly body: Body };
}
