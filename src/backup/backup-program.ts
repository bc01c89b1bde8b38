/**
 * The program that writes one backup for a daemon (`node/worker/backups/backup-process.ts`). Its argument is the
 * address.
 */

import { logUnexpectedErrors } from "../system/expected-errors.ts";
import { surviveLostFiles } from "../system/lost-files.ts";
import { sendJson, sendToLog } from "./program-output.ts";
import { programSession } from "./program-session.ts";
import { runJobOfDaemon } from "./scheduled-backup.ts";

logUnexpectedErrors(sendToLog);
surviveLostFiles();
await sendJson(await runJobOfDaemon(({ author }) => programSession(author)));
process.exit(0);
