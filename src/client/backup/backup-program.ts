/**
 * The program that writes one backup for a daemon (`daemon/worker/backups/backup-process.ts`). Its argument is the
 * address.
 */

import { logUnexpectedErrors } from "../../base/os/expected-errors.ts";
import { surviveLostFiles } from "../../base/os/lost-files.ts";
import { sendJson, sendToLog } from "./program-output.ts";
import { programSession } from "./program-session.ts";
import { runJobOfDaemon } from "./scheduled-backup.ts";

logUnexpectedErrors(sendToLog);
surviveLostFiles();
await sendJson(await runJobOfDaemon(({ author }) => programSession(author)));
process.exit(0);
