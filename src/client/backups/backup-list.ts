/** Reads the schedules of the cluster, and the state of their backups. */

import type { CallOptions, Connection } from "../../transport/client.ts";
import type { BackupView, ListBackupsRequest, ListBackupsResponse } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { nullIfUnavailable } from "../session/user-error.ts";

/** Fetches all pages as one answer. */
export async function listBackups(
  daemon: DaemonSession,
  request: Init<ListBackupsRequest>,
): Promise<ListBackupsResponse> {
  const ask = (after: string): Promise<ListBackupsResponse> =>
    daemon.read((client, options) => client.cluster.listBackups({ ...request, after }, options));
  const first = await ask("");
  const backups: BackupView[] = [...first.backups];
  for (let page = first; page.truncated; backups.push(...page.backups)) page = await ask(backups.at(-1)?.key ?? "");
  return { ...first, backups, truncated: false };
}

/** Returns the first backups with a problem. A daemon without a cluster has none. */
export async function backupProblems(client: Connection, options: CallOptions): Promise<readonly BackupView[]> {
  return (await nullIfUnavailable(client.cluster.listBackups({ onlyProblems: true }, options)))?.backups ?? [];
}
