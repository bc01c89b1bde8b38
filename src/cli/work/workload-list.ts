/** `vm list`, `service list`, `task list`: fetch all pages. */

import type { VmListResponse } from "../../transport/messages.generated.ts";
import type { WorkloadKind } from "../../base/workload-name.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

/** Fetches all pages as one answer. The first release sends everything at once. */
export async function listWorkloads(
  daemon: DaemonSession,
  kind: WorkloadKind,
  consistent: boolean,
): Promise<VmListResponse> {
  const ask = (after: string): Promise<VmListResponse> =>
    daemon.read((asked, options) => asked[kind].list({ read: { consistent }, after }, options));
  const first = await ask("");
  const vms = [...first.vms];
  for (let page = first; page.truncated && page.vms.length > 0; vms.push(...page.vms))
    page = await ask(vms.at(-1)?.name ?? "");
  return { ...first, vms, truncated: false };
}
