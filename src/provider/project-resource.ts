/** `blixard_project`. */

import { limitFlags, limitsOf, limitWords } from "../forms/project-flags.ts";
import { userErrorOf } from "../client/session/user-error.ts";
import { attributesOf, flagsIn, refreshed, valuesOf } from "./attributes.ts";
import { consistent } from "./operation.ts";
import { existsAlready, nameAttribute, nullIfAbsent, type Resource } from "./resource.ts";
import { textIn, type Values } from "./values.ts";

const limits = attributesOf(limitFlags).map((attribute) => ({ ...attribute, fallback: "none" }));
const attributes = [nameAttribute("project"), ...limits];

/** The request names every limit, because the cluster keeps those that it lacks. */
async function requestOf(planned: Values) {
  const all = Object.fromEntries(limits.map(({ name, fallback }) => [name, planned[name] ?? fallback]));
  return { name: textIn(planned, "name"), limits: limitsOf(await flagsIn(limits, all)) };
}

export const projectResource: Resource = {
  description: "A project: VMs that share limits. Without an attribute, there is no such limit.",
  attributes,
  async create(operation, planned) {
    const project = await requestOf(planned);
    await operation
      .write((asked, request, options) => asked.cluster.createProject({ request, ...project }, options))
      .catch((error: unknown) => {
        const exists = userErrorOf(error)?.code === "ALREADY_EXISTS";
        throw exists ? existsAlready("blixard_project", "project", project.name) : error;
      });
    return {};
  },
  async read(operation, state) {
    const { projects } = await operation.read((asked, options) => asked.cluster.listProjects(consistent, options));
    const found = projects.find(({ name }) => name === state["name"]);
    return found ? refreshed(limits, state, valuesOf(limits, limitWords(found.resources))) : null;
  },
  async update(operation, planned) {
    const project = await requestOf(planned);
    await operation.write((asked, request, options) => asked.cluster.setProject({ request, ...project }, options));
    return {};
  },
  remove(operation, state) {
    const name = textIn(state, "name");
    return operation
      .write((asked, request, options) => asked.cluster.deleteProject({ request, name }, options))
      .catch(nullIfAbsent);
  },
};
