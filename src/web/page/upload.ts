/** Uploads a file to the server job that waits for it. The job reports the outcome. */

import { type Outcome, uploadPieceBytes } from "../page-data.ts";
import { linesOf, pause } from "./server.ts";

/** The server gives up after two minutes without a piece. */
const mostFailures = 100;

export async function sendFile(job: string, file: Blob): Promise<void> {
  const warn = (event: Event): void => event.preventDefault();
  addEventListener("beforeunload", warn);
  for (let offset = 0, failures = 0; offset < file.size && failures < mostFailures;) {
    const outcome = await sendPiece(job, offset, file.slice(offset, offset + uploadPieceBytes)).catch(() => null);
    if (outcome !== null && "value" in outcome) {
      offset = outcome.value;
      failures = 0;
    } else if (outcome?.error.code === "NOT_FOUND") break;
    else await pause((failures++, 1_000));
  }
  removeEventListener("beforeunload", warn);
}

async function sendPiece(job: string, offset: number, body: Blob): Promise<Outcome<number> | null> {
  let outcome: Outcome<number> | null = null;
  for await (const line of linesOf(`/upload?job=${job}&offset=${offset}`, { method: "POST", body }))
    outcome = JSON.parse(line) as Outcome<number>;
  return outcome;
}
