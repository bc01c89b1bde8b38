/** HTTP for the S3 client. The `fetch` of Node.js 20 cannot be given the certificate authorities of the system. */

import { readFileSync } from "node:fs";
import { Agent as PlainAgent, type IncomingMessage, request as plainRequest } from "node:http";
import { Agent as TlsAgent, request as tlsRequest } from "node:https";
import { createSecureContext, rootCertificates } from "node:tls";
import { S3ServiceError } from "s3mini";

/** Where Debian, Fedora, SUSE and Alpine keep the authorities that the system trusts. */
const systemBundles = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/ssl/cert.pem",
];

/** Returns a `fetch` for this endpoint. It follows no redirection, and reads each answer to its end. */
export function fetchFor(endpoint: string): typeof fetch {
  const isTls = endpoint.startsWith("https:");
  const agent = isTls
    ? new TlsAgent({ keepAlive: true, secureContext: createSecureContext({ ca: authorities() }) })
    : new PlainAgent({ keepAlive: true });
  return async (url, { method = "GET", headers, body, signal } = {}) => {
    const options = { method, agent, headers: headers as Record<string, string>, ...(signal && { signal }) };
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      (isTls ? tlsRequest : plainRequest)(String(url), options, resolve)
        .on("error", reject)
        .end(body ?? undefined);
    });
    const content = Buffer.concat(await answer.toArray());
    const { statusCode: status = 0 } = answer;
    const isXml = status === 200 && method !== "HEAD" && !("range" in options.headers);
    const checked = isXml ? checkedXml(content.toString(), method) : content;
    const names = Object.entries(answer.headers).map(([name, value]): [string, string] => [name, String(value)]);
    return new Response(checked.length === 0 ? null : checked, { status, headers: names });
  };
}

/** S3 sends the status of a long request before its outcome is known, so the body may be an error, or be missing. */
function checkedXml(text: string, method: string): string {
  if (/^\s*(?:<\?xml[^>]*>\s*)?<Error[\s>]/.test(text)) throw new S3ServiceError("an error", 200, undefined, text);
  if (["GET", "POST"].includes(method) && !/(?:<\/\w+|\/)>\s*$/.test(text)) throw new Error("the answer is incomplete");
  // rclone gives its answer to a new upload another name than the client expects.
  return text.replaceAll(/(?<=<\/?InitiateMultipartUpload)\b/g, "Result");
}

function authorities(): string[] {
  const { SSL_CERT_FILE: chosen, NODE_EXTRA_CA_CERTS: extra } = process.env;
  return [...rootCertificates, ...firstReadable([chosen, ...systemBundles]), ...firstReadable([extra])];
}

function firstReadable(paths: readonly (string | undefined)[]): readonly string[] {
  for (const path of paths)
    try {
      if (path) return [readFileSync(path, "utf8")];
    } catch {
      // Each system has only one of these files.
    }
  return [];
}
