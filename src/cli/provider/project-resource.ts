/** `blixard_project`. */

import { counted } from "../../base/counted.ts";
import { projectFlags, projectSettingsOf, projectWords } from "../../client/settings/project-flags.ts";
import { userErrorOf } from "../../client/session/user-error.ts";
import type { ProjectView } from "../../transport/messages.generated.ts";
import { attributesOf, flagsIn, refreshed, valuesOf } from "./attributes.ts";
import { consistent, type Operation } from "./operation.ts";
import { existsAlready, nameAttribute, nullIfAbsent, type Obstacle, type Resource } from "./resource.ts";
import { textIn, type Values } from "./values.ts";
import { changeProject } from "../../client/vms/project-change.ts";

const limits = attributesOf(projectFlags).map((attribute) => ({ ...attribute, fallback: "none" }));
const attributes = [nameAttribute("project"), ...limits];

/** Sends every limit, because the cluster keeps the old value of a limit that the request omits. */
async function change(operation: Operation, call: "createProject" | "setProject", planned: Values): Promise<Values> {
  const all = Object.fromEntries(limits.map(({ name, fallback }) => [name, planned[name] ?? fallback]));
  const name = textIn(planned, "name");
  await changeProject(operation, call, { name, ...projectSettingsOf(await flagsIn(limits, all)) });
  return {};
}

export const projectResource: Resource = {
  description:
    "A project: VMs that share limits. Without an attribute, there is no such limit. A project with VMs cannot be renamed.",
  attributes,
  obstacle,
  create: (operation, planned) =>
    change(operation, "createProject", planned).catch((error: unknown) => {
      const exists = userErrorOf(error)?.code === "ALREADY_EXISTS";
      throw exists ? existsAlready("blixard_project", "project", textIn(planned, "name")) : error;
    }),
  async read(operation, state) {
    const found = await findProject(operation, state);
    return found
      ? refreshed(limits, state, valuesOf(limits, projectWords({ ...found, limits: found.resources })))
      : null;
  },
  update: (operation, planned) => change(operation, "setProject", planned),
  remove(operation, state) {
    const name = textIn(state, "name");
    return operation
      .write((client, request, options) => client.cluster.deleteProject({ request, name }, options))
      .catch(nullIfAbsent);
  },
};

async function findProject(operation: Operation, state: Values): Promise<ProjectView | undefined> {
  const { projects } = await operation.read((client, options) => client.cluster.listProjects(consistent, options));
  return projects.find(({ name }) => name === state["name"]);
}

async function obstacle(operation: Operation, state: Values): Promise<Obstacle | null> {
  const title = `project ${textIn(state, "name")}`;
  const next = "Add a second project and give it to them. Then remove this project.";
  const { used = 0 } =
    (await findProject(operation, state))?.resources.find(({ resource }) => resource === "vms") ?? {};
  if (used > 0) return { why: `${title} is in use by ${counted(used, "workload")}`, next, prevents: "replacement" };
  // Networks cause only a warning: a plan that manages them replaces them together with their project.
  const { networks } = await operation.read((client, options) => client.cluster.listNetworks(consistent, options));
  const own = networks.filter(({ settings }) => settings?.project === state["name"]);
  return own.length === 0 ? null : { why: `${title} is in use by ${counted(own.length, "network")}`, next };
}
