/** Answers `Cluster.ExportAudit`. A request chooses a period and a group, and cannot add content of its own. */

import { X509Certificate } from "node:crypto";
import type { ExportMember } from "../../../audit/records.ts";
import { isValidAt, type SigningKey } from "../../../audit/signature.ts";
import { UserError } from "../../../base/errors.ts";
import { either, flag, withFlags } from "../../../base/flagged-text.ts";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import { listAcknowledgements } from "../../../core/state-machine/state/acknowledgements.ts";
import { localAdministrator } from "../../../core/state-machine/state/author.ts";
import { listUsers } from "../../../core/state-machine/state/query.ts";
import { isVoter, members } from "../../../core/raft/configuration.ts";
import { configurationInForce } from "../../../core/raft/state.ts";
import type { ExportAuditPart, ExportAuditRequest } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { NodeKeys } from "../../../transport/tls/node-keys.ts";
import type { Init } from "../../../transport/wire.ts";
import { wallClock } from "../../host/clocks.ts";
import { maySeeSources } from "../monitoring/event-message.ts";
import { requireCluster, type ServiceParts } from "../service-parts.ts";
import type { AuditExports } from "./audit-exports.ts";

export interface AuditParts extends ServiceParts {
  readonly keys: Pick<NodeKeys, "own">;
  readonly auditExports: AuditExports;
}

const groupPattern = /^(?:meta|shard-\d{1,10}(?:-\d{1,16})?)(?:-epoch-\d{1,10})?$/;

export async function* exportAudit(
  parts: AuditParts,
  asked: ExportAuditRequest,
  { caller, signal }: CallContext,
): AsyncGenerator<Init<ExportAuditPart>> {
  requireCluster(parts);
  const nowMs = wallClock();
  checkRequest(asked, nowMs);
  const { raft, state } = parts.groupMember;
  const key = signingKey(parts, nowMs);
  if (asked.toMs > nowMs) yield { warnings: ["the period has not ended yet, so the export ends now"] };
  const job = {
    cluster: { id: parts.clusterId(), epoch: parts.epoch() },
    created: { timeMs: nowMs, by: caller.kind === "user" ? caller.name : localAdministrator, node: raft.self },
    group: asked.group || null,
    fromMs: asked.fromMs || null,
    toMs: asked.toMs > nowMs ? null : asked.toMs || null,
    redact: asked.redact,
    maySeeSources: maySeeSources(caller),
    members: membersOf(parts),
    level: levelOf(state),
    users: listUsers(state).map(({ name, user: { role, projects } }) => ({ name, role, projects })),
    acknowledgements: listAcknowledgements(state),
  };
  yield* parts.auditExports.make(job, key, signal);
}

function checkRequest({ fromMs, toMs, group }: ExportAuditRequest, nowMs: number): void {
  const refuse = (what: string, next: string): never => {
    throw new UserError("INVALID_ARGUMENT", what, { next });
  };
  if (![fromMs, toMs].every((timeMs) => Number.isFinite(timeMs) && timeMs >= 0))
    refuse(
      "the start or the end of the period is not a valid time",
      "Give milliseconds since 1970, or 0 for an open end.",
    );
  if (toMs !== 0 && toMs <= fromMs) refuse("the period ends before it begins", "Give an earlier beginning.");
  if (fromMs > nowMs)
    refuse(
      `the period has not begun: it is ${new Date(nowMs).toISOString()} on this node`,
      "Give an earlier beginning.",
    );
  if (group !== "" && !groupPattern.test(group))
    refuse(`${JSON.stringify(group.slice(0, 80))} is not the name of a group`, "Give one such as `meta` or `shard-2`.");
}

function membersOf({ groupMember }: AuditParts): readonly ExportMember[] {
  const { configuration } = configurationInForce(groupMember.raft);
  return members(configuration).map(({ id, name }) => ({
    node: id,
    name,
    role: isVoter(configuration, id) ? "voter" : "learner",
  }));
}

/** Returns null if no authority has certified this node, as in a cluster without keys. */
function signingKey({ keys: { own }, groupMember }: AuditParts, nowMs: number): SigningKey | null {
  // The chain has the certificate of the node, and then that of its authority.
  const [, issuer] = String(own?.tls.cert).match(/-----BEGIN [^]*?-----END CERTIFICATE-----/g) ?? [];
  if (own === null || issuer === undefined) return null;
  const { certificate, pair } = own;
  if (isValidAt(certificate, nowMs))
    return { privateKey: pair.privateKey, certificate, authority: new X509Certificate(issuer) };
  const valid = `its certificate is valid from ${certificate.validFrom} to ${certificate.validTo}`;
  throw new UserError("WRONG_STATE", `this node cannot sign an export now: ${valid}`, {
    node: groupMember.raft.self,
    next: either(
      "Check the clock of its machine and `blixard cluster health`",
      withFlags`ask another member with ${flag("addr")}`,
    ),
  });
}
