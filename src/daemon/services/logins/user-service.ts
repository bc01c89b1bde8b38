/** Handlers for users: administrators manage them, and users register their keys. */

import { randomUUID } from "node:crypto";
import { UserError } from "../../../base/errors.ts";
import { validateCommand } from "../../../core/state-machine/apply.ts";
import { apiTokenInfo } from "../../../core/state-machine/model/access/api-token.ts";
import type { Command } from "../../../core/state-machine/model/commands.ts";
import {
  type CredentialAnswered,
  type TokenIssued,
  nodeSubject,
} from "../../../core/state-machine/model/access/credential-record.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import { clientOfUser } from "../../../core/state-machine/model/access/requester.ts";
import { type Role, roles } from "../../../core/state-machine/model/access/role.ts";
import { getUser, listAuthorities, listUsers, signingPin } from "../../../core/state-machine/state/query.ts";
import { members } from "../../../core/raft/configuration.ts";
import { committedConfiguration } from "../../../core/raft/state.ts";
import { credentialId } from "../../../transport/access/caller.ts";
import type {
  ContactsResponse,
  LoginRequest,
  LoginResponse,
  SetUserRoleRequest,
  UserTokenResponse,
} from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import { createSecret, formatToken, hashOfSecret } from "../../../transport/tls/login-token.ts";
import type { Init } from "../../../transport/wire.ts";
import { type Asked, executeAsked, readAs, requireCluster, type ServiceParts, timeoutOf } from "../service-parts.ts";
import { clientEnvelope, withOrigin } from "../../requests/client-envelope.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import { type WebParts, welcomeLink } from "./web-service.ts";
import { askedProjects } from "../projects/asked-projects.ts";
import { versionOf } from "../../../core/state-machine/state/versions.ts";

export type UserServiceParts = WebParts;

export type UserHandlers = Pick<
  ServiceHandlers["cluster"],
  "addUser" | "createUserToken" | "listUsers" | "setUserRole" | "removeUser" | "resetFactor" | "login" | "contacts"
>;

const defaultTtlSeconds = 3600;

export function userHandlers(parts: UserServiceParts): UserHandlers {
  const { groupMember } = parts;
  const nameOf = (name: string) => parseName(name, "user name");
  return {
    addUser(asked, context) {
      const name = nameOf(asked.name);
      const role = roleOf(asked.role);
      const projects = askedProjects(asked.projects);
      return issueToken(parts, asked, context, (token) => ({ kind: "user-add", name, role, ...projects, ...token }));
    },
    createUserToken(asked, context) {
      const name = nameOf(asked.name);
      return issueToken(parts, asked, context, (token) => ({ kind: "user-token", name, ...token }));
    },
    async listUsers({ read }, context) {
      const freshness = await readAs(parts, read, context);
      const users = listUsers(groupMember.state).map(({ name, keys, user }) => ({
        name,
        version: versionOf(groupMember.state, "user", name),
        role: user.role,
        projects: user.projects,
        keys,
        invited: user.token !== null,
        hasPassword: user.password !== undefined,
        hasFactor: user.factor !== undefined,
        recoveryCodes: user.factor?.recovery.length ?? 0,
        issuer: user.oidc?.issuer ?? "",
        apiTokens: user.apiTokens?.map(apiTokenInfo),
      }));
      return { freshness, users };
    },
    async setUserRole(asked, context) {
      requireCluster(parts);
      const command: Command = {
        kind: "user-role",
        name: nameOf(asked.name),
        role: roleOf(asked.role),
        ...newProjects(asked),
      };
      const { index, value } = await executeAsked<CredentialAnswered>(parts, asked, command, context);
      return { index, changed: value.changed };
    },
    async removeUser(asked, context) {
      requireCluster(parts);
      const { index } = await executeAsked(parts, asked, { kind: "user-remove", name: nameOf(asked.name) }, context);
      return { index };
    },
    async resetFactor(asked, context) {
      requireCluster(parts);
      const command: Command = { kind: "factor-reset", name: nameOf(asked.name) };
      const { index, value } = await executeAsked<CredentialAnswered>(parts, asked, command, context);
      return { index, changed: value.changed };
    },
    login: (request, context) => login(parts, request, context),
    contacts: () => Promise.resolve(contactsOf(parts)),
  };
}

function newProjects({ projects, allProjects }: SetUserRoleRequest) {
  if (!allProjects) return askedProjects(projects);
  if (projects.length === 0) return { projects: null };
  throw new UserError("INVALID_ARGUMENT", "the request asks for some projects and for all of them", {
    next: "Leave out one of the two.",
  });
}

export function roleOf(text: string): Role {
  const role = roles.find((one) => one === text);
  if (role !== undefined) return role;
  throw new UserError("INVALID_ARGUMENT", `there is no role ${JSON.stringify(text.slice(0, 40))}`, {
    next: `Use ${roles.join(", ")}.`,
  });
}

/** Only the answer contains the secret; the log contains a hash. */
async function issueToken(
  parts: UserServiceParts,
  asked: Asked & { readonly name: string; readonly ttlSeconds: number },
  context: CallContext,
  commandWith: (token: { readonly sha256: string; readonly ttlMs: number }) => Command,
): Promise<Init<UserTokenResponse>> {
  requireCluster(parts);
  const { certificates, requests, groupMember } = parts;
  // The user verifies this node by the pin, so wait until it has a certificate.
  await certificates.settle(timeoutOf(context));
  const pin = signingPin(groupMember.state);
  if (pin === null)
    throw new UserError("WRONG_STATE", "the nodes of this cluster have no keys, so users cannot connect by TLS", {
      next: "Run `blixard cluster secure`.",
    });
  const secret = createSecret();
  const sha256 = hashOfSecret(secret);
  const ttlMs = (asked.ttlSeconds || defaultTtlSeconds) * 1000;
  const command = commandWith({ sha256, ttlMs });
  const { value } = await executeAsked<TokenIssued>(parts, asked, command, context);
  const token = formatToken({ name: asked.name, secret, pin });
  const link = await welcomeLink(parts, asked.name, secret, context);
  if (value.sha256 === sha256) return { token, link, expiresAtMs: value.expiresAtMs };
  // This is a repeated request, whose first response was lost together with the secret.
  const another: Command = { kind: "user-token", name: parseName(asked.name), sha256, ttlMs };
  const envelope = clientEnvelope(groupMember.state, another, context.caller);
  const { expiresAtMs } = (await requests.execute<TokenIssued>(envelope, timeoutOf(context))).value;
  return { token, link, expiresAtMs };
}

async function login(
  parts: UserServiceParts,
  { name, secret }: LoginRequest,
  context: CallContext,
): Promise<Init<LoginResponse>> {
  requireCluster(parts);
  const { caller } = context;
  const { groupMember, requests } = parts;
  await requests.linearize(timeoutOf(context));
  // The response to an earlier attempt may have been lost.
  const isKnown = caller.kind === "user" && caller.name === name;
  if (!isKnown) {
    const publicKey = caller.kind === "stranger" ? caller.publicKey : undefined;
    if (publicKey === undefined)
      throw new UserError("UNAUTHENTICATED", "the connection proves no new key", { next: "Use `blixard login`." });
    const command: Command = { kind: "user-login", name: parseName(name), sha256: hashOfSecret(secret), publicKey };
    // Check the token before it is proposed, so that invalid tokens cannot fill the log. Time 0 means the log's time.
    const refusal = validateCommand(groupMember.state, command, 0);
    if (refusal !== undefined) throw new UserError(refusal.code, refusal.message, { node: groupMember.raft.self });
    const { number = 0 } = getUser(groupMember.state, name)?.user ?? {};
    const envelope = oneTimeEnvelope(command, clientOfUser(number, randomUUID()));
    const sender = { ...caller, credential: credentialId("key", publicKey) };
    await requests.execute(withOrigin(groupMember.state, envelope, sender), timeoutOf(context));
  }
  return { role: getUser(groupMember.state, name)?.user.role ?? "", contacts: contactsOf(parts) };
}

function contactsOf({ groupMember, clusterId }: ServiceParts): Init<ContactsResponse> {
  const { state, raft } = groupMember;
  const { configuration } = committedConfiguration(raft);
  return {
    clusterId: clusterId(),
    authorities: listAuthorities(state).map(({ certificate }) => Buffer.from(certificate, "base64")),
    nodes: members(configuration).map(({ id, name, address }) => ({
      id,
      name,
      address,
      keys: state.credentials.get(nodeSubject(id))?.keys ?? [],
    })),
  };
}
