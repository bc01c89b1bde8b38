/**
 * The program that writes one backup for a daemon (`node/worker/backups/backup-process.ts`). Its argument is the
 * address.
 */

import { DaemonSession, unattendedRequestMs } from "../client/session/daemon-session.ts";
import { logUnexpectedErrors } from "../system/expected-errors.ts";
import { surviveLostFiles } from "../system/lost-files.ts";
import { notify, sendJson, sendToLog } from "./program-output.ts";
import { runJobOfDaemon } from "./scheduled-backup.ts";

logUnexpectedErrors(sendToLog);
surviveLostFiles();
const daemon = new DaemonSession({
  address: process.argv[2] ?? "",
  timeoutMs: null,
  requestMs: unattendedRequestMs,
  notify,
});
await sendJson(await runJobOfDaemon(daemon));
process.exit(0);
