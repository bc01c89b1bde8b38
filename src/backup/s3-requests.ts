/** HTTP for the S3 client. */

import { S3ServiceError } from "s3mini";
import { OutboundClient, type OutboundRequest } from "../system/outbound-client.ts";

/** Returns a `fetch` that follows no redirection, and reads each answer to its end. */
export function createS3Fetch(): typeof fetch {
  const client = new OutboundClient();
  return async (url, options) => {
    // The S3 client gives only these options, and its headers as an object.
    const request = options as OutboundRequest;
    const { method, headers = {} } = request;
    const answer = await client.fetch(new URL(String(url)), request);
    const isXml = answer.status === 200 && method !== "HEAD" && !("range" in headers);
    return isXml ? new Response(checkedXml(await answer.text(), method) || null, answer) : answer;
  };
}

/** S3 sends the status of a long request before its outcome is known, so the body may be an error, or be missing. */
function checkedXml(text: string, method: string): string {
  if (/^\s*(?:<\?xml[^>]*>\s*)?<Error[\s>]/.test(text)) throw new S3ServiceError("an error", 200, undefined, text);
  if (["GET", "POST"].includes(method) && !/(?:<\/\w+|\/)>\s*$/.test(text)) throw new Error("the answer is incomplete");
  // rclone gives its answer to a new upload another name than the client expects.
  return text.replaceAll(/(?<=<\/?InitiateMultipartUpload)\b/g, "Result");
}
