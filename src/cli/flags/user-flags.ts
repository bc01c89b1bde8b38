/** Arguments and flags of the commands about users. */

import { Args, Flags } from "@oclif/core";
import type { Role } from "../../core/state-machine/model/access/role.ts";
import { parseDuration } from "../../client/values/duration.ts";
import { parseName } from "../../client/values/name.ts";
import { ttlSecondsOf, defaultTtlMs } from "../../client/logins/token-lifetime.ts";

const roles: readonly Role[] = ["viewer", "operator", "admin"];
const longestTtlMs = 24 * defaultTtlMs;

export const userArgument = Args.custom<string>({ parse: async (text) => parseName(text, "user") })({
  required: true,
  description: "Name of the user.",
});

export const roleFlag = Flags.string({ description: "Role of the user.", required: true, options: roles });

const projects = Flags.custom<string>({ parse: async (text) => parseName(text, "project"), helpValue: "NAME" });

export const projectsFlag = projects({
  description: "Let the role hold only for the VMs of this project. Not for admins. Can be repeated.",
  multiple: true,
  multipleNonGreedy: true,
});

export const ttlFlag = Flags.custom<number>({ parse: async (text) => parseDuration(text, longestTtlMs) })({
  description: "Lifetime of the token, at most 24h. [default: 1h]",
  helpValue: "DURATION",
});

const longestApiTtlMs = 365 * 86_400_000;
const forApi = { dependsOn: ["api"] };

/** The flags of `user token`. The longest lifetime depends on the kind of token, so `tokenSecondsOf` parses it. */
export const tokenFlags = {
  ttl: Flags.string({
    description: "Lifetime of the token, at most 24h; with --api at most 365d. [default: 1h; with --api 30d]",
    helpValue: "DURATION",
  }),
  api: Flags.boolean({
    description: "Create a token for the HTTP API. It can be used until it expires or is revoked.",
  }),
  role: Flags.string({ ...forApi, description: "Role of the API token. [default: that of the user]", options: roles }),
  project: projects({
    ...forApi,
    description: "Limit the API token to this project. Can be repeated. [default: the projects of the user]",
    multiple: true,
    multipleNonGreedy: true,
  }),
  label: Flags.custom<string>({ parse: async (text) => parseName(text, "label") })({
    ...forApi,
    description: "Name that says where the API token is used.",
    helpValue: "NAME",
  }),
};

/** Returns 0 for the default of the daemon. */
export function tokenSecondsOf({ ttl, api }: { readonly ttl?: string | undefined; readonly api: boolean }): number {
  return ttl === undefined ? 0 : ttlSecondsOf({ ttl: parseDuration(ttl, api ? longestApiTtlMs : longestTtlMs) });
}
