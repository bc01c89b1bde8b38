/** What a user of projects may ask of the calls about VMs, beyond the check of the VM that a request names. */

import { UserError } from "../../../base/errors.ts";
import { requireOwnBackup } from "./backup-rights.ts";
import { derivedUuid } from "../../../base/os/derived-uuid.ts";
import type { VmCreateRequest, VolumeListResponse } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import type { ShownEvent } from "../../../core/state-machine/state/events.ts";
import { specOf } from "../backups/archive-service.ts";
import { readAs } from "../service-parts.ts";
import { vmSpecOf } from "../vms/requested-spec.ts";
import { requireQuota, requireSettings } from "./new-vm-rights.ts";
import type { ProjectScope } from "./project-scope.ts";
import { byHandler, firstVisiblePage, type RuleParts, type Rules } from "./rule.ts";

/** A user who has one project need not name it. A VM that exists keeps its project. */
function withProject(scope: ProjectScope, request: VmCreateRequest): VmCreateRequest {
  if (request.project !== "") return request;
  const present = scope.hasName(request.name) ? scope.state.vms.get(request.name)?.spec.project : undefined;
  return { ...request, project: present ?? (scope.projects.length === 1 ? scope.projects.join() : "") };
}

/**
 * Clients choose the ids of the sessions by which input reaches a guest. The prefix keeps a user of projects out of
 * the sessions of all others. A request that another daemon passes on has it already.
 */
function inOwnSession<Request extends { readonly session: string }, Answer>(
  request: Request,
  { pass, scope }: RuleParts<Request, Answer>,
): Answer {
  const { session } = request;
  const prefix = `user ${scope.user.number}/`;
  return pass(session === "" || session.startsWith(prefix) ? request : { ...request, session: prefix + session });
}

export const vmRules: Rules<"vm"> = {
  // The log checks the settings.
  create: (request, { pass, scope }) => pass(withProject(scope, request)),
  async plan(asked, { pass, scope, parts, context }) {
    await readAs(parts, { consistent: true }, context);
    const request = withProject(scope, asked);
    const requireFreeName = (): void => {
      if (!scope.isForeign(request.name)) return;
      throw new UserError("ALREADY_EXISTS", `VM ${request.name} already exists in another project`, {
        next: "Choose another name: names of VMs are unique in the whole cluster.",
      });
    };
    const spec = vmSpecOf(parts, request);
    requireFreeName();
    requireSettings(scope, spec, scope.state.vms.get(spec.name));
    const plan = await pass(request);
    requireFreeName();
    return plan;
  },
  list: byHandler,
  async listVolumes(request, { pass, scope }) {
    const pageOf = ({ volumes = [], truncated }: Init<VolumeListResponse>) => ({
      items: volumes,
      next: truncated === true ? volumes.at(-1)?.vm : undefined,
    });
    const first = await pass(request);
    const { items: volumes, truncated } = await firstVisiblePage(
      pageOf(first),
      async (after) => pageOf(await pass({ ...request, after })),
      ({ uuid }) => scope.hasUuid(uuid),
    );
    return { freshness: first.freshness, volumes, truncated };
  },
  async inspect(request, { pass, scope }) {
    const answer = await pass(request);
    // The VM may have been in another project before.
    const events = JSON.parse(answer.history ?? "[]") as readonly ShownEvent[];
    return { ...answer, history: JSON.stringify(events.filter((event) => scope.hasEvent(event))) };
  },
  async usage(request, { pass, scope }) {
    if (request.localId !== "" && !scope.hasUuid(request.localId)) throw scope.missingVm(request.name);
    return pass(request);
  },
  exec: inOwnSession,
  vnc: inOwnSession,
  ssh: inOwnSession,
  feed: inOwnSession,
  // Point-in-time views and incoming disks have random ids, which the worker reveals only in a stream that has passed
  // the checks. An id is valid only while that stream is open.
  readHeldDisk: byHandler,
  writeDisk: byHandler,
  async *receiveDisk(request, { pass, scope, parts, context }) {
    await readAs(parts, { consistent: true }, context);
    if (request.replacedVm !== "") scope.requireName(request.replacedVm);
    const spec = request.replaces ? null : specOf(parts, request.spec);
    if (spec !== null) requireSettings(scope, spec);
    requireQuota(scope, spec, request.bytes);
    yield* pass(request);
  },
  // Without a disk, no worker has chosen the uuid. It must not be that of a deleted VM, whose copies may still exist.
  createWithDisk(request, { pass, parts }) {
    const isChosen = request.bytes === 0 && request.nodeId === parts.groupMember.raft.self;
    return pass(isChosen ? { ...request, uuid: derivedUuid(request.uuid) } : request);
  },
  async replaceDisk(request, { pass, scope, parts }) {
    requireOwnBackup(scope, { uuid: request.savedUuid, spec: specOf(parts, request.spec) });
    return pass(request);
  },
};

/** Users of projects have no services or tasks. They get empty lists, so that `export`, `apply` and the page work. */
export const programRules: Rules<"service"> & Rules<"task"> = { list: byHandler };
