/** Checks a request to restore a file of a schedule. */

import { createHash } from "node:crypto";
import { UserError } from "../../../base/errors.ts";
import { copyAccessLevel, copyAccessText } from "../../../core/state-machine/model/level.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import type { RestoreOrder, RestoreWishes } from "../../../core/retention/target-task.ts";
import type { RestoreBackupRequest } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import { clientIdOf } from "../../requests/client-id.ts";
import { requireLevel, type ServiceParts } from "../service-parts.ts";

/** A repeated request has the same id. */
export type IdentifiedOrder = RestoreOrder & { readonly id: string };

export function orderOf(parts: ServiceParts, asked: RestoreBackupRequest, { caller }: CallContext): IdentifiedOrder {
  const { request, schedule, file, inPlace, start, isTest } = asked;
  const name = isTest ? "" : parseName(asked.name, "VM name");
  if (request === null || request.client === "")
    throw new UserError("INVALID_ARGUMENT", "the request has no id, so it could not be repeated safely", {
      next: "Send `request` with a client id.",
    });
  const wishes = wishesOf(asked);
  const hasWishes = Object.values(wishes).some((wish) => wish !== undefined);
  if (asked.offline || asked.keepShares) requireLevel(parts, copyAccessLevel, copyAccessText);
  if ([inPlace, isTest, hasWishes].filter(Boolean).length > 1)
    throw new UserError("INVALID_ARGUMENT", "`inPlace`, `isTest` and the settings of a new VM exclude each other", {
      next: "Send only one of them.",
    });
  const order = { file, name, inPlace, start, isTest, wishes, expectedUuid: asked.expectedUuid || undefined };
  const same = JSON.stringify([clientIdOf(caller, request.client), request.sequence, schedule, order]);
  const id = createHash("sha256").update(same).digest("hex").slice(0, 32);
  // A test ends with the deletion of the VM with this name, so no user may choose it.
  return { ...order, id, ...(isTest && { name: `backup-test-${id.slice(0, 16)}` }) };
}

function wishesOf(asked: RestoreBackupRequest): RestoreWishes {
  const { node, storage, project, publish, address, offline, keepShares } = asked;
  return {
    node: node || undefined,
    storage: storage === "" ? undefined : parseName(storage, "pool name"),
    project: project ? parseName(project, "project name") : (project ?? undefined),
    publish: publish ?? undefined,
    address: address ?? undefined,
    offline: offline || undefined,
    shares: keepShares || undefined,
  };
}
