/** The calls of the pages about networks, projects, users and maintenance. */

import { parseName } from "../../client/values/name.ts";
import { networkFlags, networkSettingsOf } from "../../client/settings/network-flags.ts";
import { projectFlags, projectSettingsOf } from "../../client/settings/project-flags.ts";
import { ttlSecondsOf } from "../../client/logins/token-lifetime.ts";
import { planMs } from "../../client/workers/worker-drain.ts";
import type { UserTokenResponse } from "../../transport/messages.generated.ts";
import type { Invitation } from "../cluster-data.ts";
import { networkFindings, networkRow, projectRow, userRow } from "../views/cluster-rows.ts";
import { roundData, roundPlan } from "../views/round-rows.ts";
import type { Call, CallParts } from "./call.ts";
import type { Fields } from "./fields.ts";
import { flagsIn } from "./form-flags.ts";
import { changeProject } from "../../client/vms/project-change.ts";

/** Timeout of the network probes. A worker waits several seconds before it counts a packet as lost. */
const probesMs = 20_000;

const reading = (run: (parts: CallParts) => Promise<unknown>): Call => ({ is: "read", run });
const forAdmins = (run: (parts: CallParts) => Promise<unknown>): Call => ({ is: "write", may: "admin", run });

function removal(what: string, method: "deleteNetwork" | "deleteProject" | "removeUser" | "resetFactor"): Call {
  return forAdmins(async ({ fields, write }) => {
    fields.requireConfirmed("name");
    const name = parseName(fields.text("name"), what);
    await write<object>((daemon, request, options) =>
      daemon.cluster[method]({ request, name, expected: fields.expected }, options),
    );
    return {};
  });
}

function projectChange(method: "createProject" | "setProject"): Call {
  return forAdmins(async ({ fields, session, write }) => {
    const name = parseName(fields.text("name"), "project");
    const settings = projectSettingsOf(await flagsIn(fields, projectFlags));
    return changeProject({ read: session.read.bind(session), write }, method, {
      name,
      ...settings,
      expected: fields.expected,
    });
  });
}

const projectsIn = (fields: Fields): readonly string[] => fields.text("projects").split(",").filter(Boolean);

async function setRole(parts: CallParts): Promise<unknown> {
  const { fields, write } = parts;
  const asked = {
    name: parseName(fields.text("name"), "user"),
    role: fields.text("role"),
    projects: projectsIn(fields),
    allProjects: fields.flag("allProjects"),
    expected: fields.expected,
  };
  return write((daemon, request, options) => daemon.cluster.setUserRole({ request, ...asked }, options));
}

function invitation(method: "addUser" | "createUserToken"): Call {
  return forAdmins(async (parts): Promise<Invitation> => {
    const { fields, write } = parts;
    const asked = {
      name: parseName(fields.text("name"), "user"),
      role: fields.text("role"),
      projects: projectsIn(fields),
      ttlSeconds: ttlSecondsOf({}),
      expected: fields.expected,
    };
    const made: UserTokenResponse = await write((daemon, request, options) =>
      daemon.cluster[method]({ request, ...asked }, options),
    );
    return { link: made.link, token: made.token, expiresAtMs: made.expiresAtMs };
  });
}

/** The request never has a command: no call of the page starts a program of its choice on a worker. */
function roundOf(fields: Fields) {
  return { reboot: true, only: fields.text("only").split(",").filter(Boolean), ifNotLive: fields.text("if-not-live") };
}

export const clusterCalls: Readonly<Record<string, Call>> = {
  "Network.Rows": reading(async ({ session }) =>
    (await session.read((daemon, options) => daemon.cluster.listNetworks({}, options))).networks.map(networkRow),
  ),
  "Network.Check": reading(async ({ session, fields }) => {
    const name = parseName(fields.text("name"), "network");
    return networkFindings(
      await session.read((daemon, options) => daemon.cluster.networkStatus({ name }, options), probesMs),
    );
  }),
  "Network.Create": forAdmins(async ({ fields, write }) => {
    const name = parseName(fields.text("name"), "network");
    const settings = networkSettingsOf(await flagsIn(fields, networkFlags));
    return write((daemon, request, options) => daemon.cluster.createNetwork({ request, name, settings }, options));
  }),
  "Network.Delete": removal("network", "deleteNetwork"),

  "Project.Rows": reading(async ({ session }) =>
    (await session.read((daemon, options) => daemon.cluster.listProjects({}, options))).projects.map(projectRow),
  ),
  "Project.Create": projectChange("createProject"),
  "Project.Set": projectChange("setProject"),
  "Project.Delete": removal("project", "deleteProject"),

  "User.Rows": reading(async ({ session }) =>
    (await session.read((daemon, options) => daemon.cluster.listUsers({}, options))).users.map((user) =>
      userRow(user, Date.now()),
    ),
  ),
  "User.Add": invitation("addUser"),
  "User.Invite": invitation("createUserToken"),
  "User.SetRole": forAdmins(setRole),
  "User.RevokeToken": forAdmins(({ fields, write }) => {
    const asked = { name: parseName(fields.text("name"), "user"), id: parseName(fields.text("token"), "token") };
    return write((daemon, request, options) => daemon.cluster.revokeApiToken({ request, ...asked }, options));
  }),
  "User.ResetFactor": removal("user", "resetFactor"),
  "User.Remove": removal("user", "removeUser"),

  "Maintenance.Get": reading(async ({ session }) =>
    roundData(await session.read((daemon, options) => daemon.cluster.getMaintenance({ withWait: true }, options))),
  ),
  "Maintenance.Members": reading(async ({ session }) => {
    const { groups } = await session.read((daemon, options) => daemon.cluster.nodeStatus({}, options));
    return (groups[0]?.members ?? [])
      .map(({ name }) => name)
      .sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  }),
  "Maintenance.Plan": reading(async ({ session, fields }) =>
    roundPlan(
      await session.read((daemon, options) => daemon.cluster.planMaintenance(roundOf(fields), options), planMs),
    ),
  ),
  "Maintenance.Start": forAdmins(({ fields, write }) =>
    write((daemon, request, options) => daemon.cluster.startMaintenance({ ...roundOf(fields), request }, options), {
      defaultMs: planMs,
    }),
  ),
  "Maintenance.Stop": forAdmins(({ fields, write }) =>
    write((daemon, request, options) =>
      daemon.cluster.stopMaintenance({ request, expected: fields.expected }, options),
    ),
  ),
  "Maintenance.Return": {
    is: "write",
    run: ({ fields, write }) => {
      const asked = { node: fields.firstText(["nodeId", "node"]), admin: "active", returnVms: true };
      return write((daemon, request, options) => daemon.worker.setAdmin({ ...asked, request }, options));
    },
  },
};
