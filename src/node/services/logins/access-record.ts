/** Writes important calls to the log that would otherwise leave no entry there, before they are carried out. */

import { UserError, withAdvice } from "../../../base/errors.ts";
import { ownCommitMs } from "../../../base/time-limits.ts";
import { auditLevel, levelOf } from "../../../machine/model/level.ts";
import type { VmRecord } from "../../../machine/model/records.ts";
import type { Caller } from "../../../transport/access/caller.ts";
import type { CallContext } from "../../../transport/service.ts";
import { clientEnvelope } from "../../requests/client-envelope.ts";
import { type ServiceParts, timeoutOf } from "../service-parts.ts";

type RecordedCall = Pick<CallContext, "caller" | "deadlineMs">;
type RecordParts = Pick<ServiceParts, "clusterId" | "groupMember" | "requests">;

/** How long a call waits for an optional access record. The entry can still be committed later. */
const optionalRecordMs = 1_000;

/**
 * Records that the caller does `what` with `subject`, such as `vm-exec` with a VM. Without a quorum, the call of a user
 * is refused. Administrators on this machine may continue, because they must be able to repair the cluster; so may
 * everybody with `always`.
 */
export async function recordAccess(
  parts: RecordParts,
  context: RecordedCall,
  what: string,
  subject: string,
  always = false,
): Promise<void> {
  const { groupMember, requests } = parts;
  const { caller } = context;
  if (parts.clusterId() === "" || levelOf(groupMember.machine) < auditLevel || !isClient(caller)) return;
  const { leader, role, self } = groupMember.raft;
  const mayFail = always || caller.kind === "local";
  if (mayFail && leader === null && role !== "Leader") return;
  const envelope = clientEnvelope(groupMember.machine, { kind: "access", what, subject, node: self }, caller);
  const commitTimeoutMs = Math.min(timeoutOf(context), mayFail ? optionalRecordMs : ownCommitMs);
  await requests.execute(envelope, commitTimeoutMs).catch((error: unknown) => {
    if (mayFail) return;
    throw new UserError(
      "NO_LEADER",
      `the call was not carried out, because it cannot be recorded: ${withAdvice(error)}`,
      {
        node: self,
        next: "Check that a majority of the voters is running. See `blixard cluster status`.",
      },
    );
  });
}

function isClient({ kind }: Caller): boolean {
  return kind === "user" || kind === "local";
}

const consolePauseMs = 600_000;

/** Records input to consoles: once, and again after a pause. */
export class ConsoleRecords {
  readonly #clock: () => number;
  readonly #latestMs = new Map<string, number>();

  constructor(clock: () => number) {
    this.#clock = clock;
  }

  async record(parts: RecordParts, context: RecordedCall, { uuid, spec }: VmRecord): Promise<void> {
    const { caller } = context;
    const nowMs = this.#clock();
    for (const [key, ms] of this.#latestMs) if (nowMs - ms >= consolePauseMs) this.#latestMs.delete(key);
    const key = `${caller.kind === "user" ? caller.number : ""}/${uuid}`;
    if (!this.#latestMs.has(key)) await recordAccess(parts, context, "vm-console", spec.name);
    this.#latestMs.set(key, nowMs);
  }
}
