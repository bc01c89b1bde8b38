/** Handlers that create and revoke tokens for the HTTP API. Only the answer contains a token; the log has its hash. */

import { UserError } from "../../../base/errors.ts";
import {
  type ApiToken,
  apiTokenInfo,
  formatApiToken,
  longestApiTokenMs,
} from "../../../core/state-machine/model/access/api-token.ts";
import type { Command } from "../../../core/state-machine/model/commands.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import type { CreateApiTokenRequest, CreateApiTokenResponse } from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import { createSecret, hashOfSecret } from "../../../transport/tls/login-token.ts";
import { clientEnvelope } from "../../requests/client-envelope.ts";
import { executeAsked, requireCluster, type ServiceParts, timeoutOf } from "../service-parts.ts";
import { roleOf } from "./user-service.ts";
import { askedProjects } from "../projects/asked-projects.ts";

export type ApiTokenHandlers = Pick<ServiceHandlers["cluster"], "createApiToken" | "revokeApiToken">;

const defaultTtlSeconds = 30 * 86_400;

export function apiTokenHandlers(parts: ServiceParts): ApiTokenHandlers {
  return {
    createApiToken: (asked, context) => createToken(parts, asked, context),
    async revokeApiToken(asked, context) {
      requireCluster(parts);
      const name = parseName(asked.name, "user name");
      const id = parseName(asked.id, "token id");
      const { index } = await executeAsked(parts, asked, { kind: "api-token-revoke", name, id }, context);
      return { index };
    },
  };
}

async function createToken(
  parts: ServiceParts,
  asked: CreateApiTokenRequest,
  context: CallContext,
): Promise<CreateApiTokenResponse> {
  requireCluster(parts);
  const name = parseName(asked.name, "user name");
  const ttlMs = (asked.ttlSeconds || defaultTtlSeconds) * 1000;
  if (ttlMs > longestApiTokenMs)
    throw new UserError("INVALID_ARGUMENT", "an API token is valid for at most 365 days", {
      next: "Give a shorter time.",
    });
  const token = formatApiToken(name, createSecret());
  const command: Command = {
    kind: "api-token-create",
    name,
    sha256: hashOfSecret(token),
    ttlMs,
    ...(asked.role === "" ? {} : { role: roleOf(asked.role) }),
    ...(asked.label === "" ? {} : { label: parseName(asked.label, "label") }),
    ...askedProjects(asked.projects),
  };
  const { requests } = parts;
  const first = await executeAsked<ApiToken>(parts, asked, command, context);
  if (first.value.sha256 === command.sha256) return { token, info: apiTokenInfo(first.value) };
  // This is a repeated request, whose first response was lost together with the token.
  const another = { ...command, replaces: first.value.sha256 };
  const envelope = clientEnvelope(parts.groupMember.state, another, context.caller);
  const { value } = await requests.execute<ApiToken>(envelope, timeoutOf(context));
  return { token, info: apiTokenInfo(value) };
}
