/** Projects as answers. */

import type { ListProjectsResponse, ProjectResponse, ProjectView } from "../../../transport/messages.generated.ts";
import { formatMebibytes } from "../../../client/values/size.ts";
import type { Answer } from "../../terminal/answer.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import { type Choice, chosenRows, type Listing, renderListing } from "../listing.ts";
import type { Cell } from "../table.ts";

function useOf({ resources }: ProjectView, wanted: string): Cell {
  const { used = 0, limit = 0, isLimited = false } = resources.find(({ resource }) => resource === wanted) ?? {};
  const format = wanted.endsWith("Mib") ? formatMebibytes : String;
  if (!isLimited) return format(used);
  const text = `${format(used)} of ${format(limit)}`;
  return used > limit ? { text, tone: "warning" } : text;
}

/** The columns of `project list`. */
export const projectListing: Listing<ProjectView> = {
  what: "project",
  columns: {
    name: { cell: ({ name }) => name },
    vms: { cell: (project) => useOf(project, "vms"), right: true },
    cpus: { cell: (project) => useOf(project, "cpus"), right: true },
    memory: { cell: (project) => useOf(project, "memoryMib"), right: true },
    disk: { cell: (project) => useOf(project, "diskMib"), right: true },
    ports: { cell: ({ ports }) => ports },
    snapshots: { cell: ({ snapshots }) => (snapshots ? `at most ${formatMebibytes(snapshots.limit)}` : "no limit") },
    pools: { cell: ({ pools }) => pools || "all" },
  },
  usual: (projects) => [
    "name",
    "vms",
    "cpus",
    "memory",
    "disk",
    ...(projects.some(({ ports }) => ports) ? ["ports"] : []),
    ...(projects.some(({ snapshots }) => snapshots) ? ["snapshots"] : []),
    ...(projects.some(({ pools }) => pools) ? ["pools"] : []),
  ],
  filters: ["name"],
};

function projectJson({ name, id, resources, ports, snapshots, pools }: ProjectView) {
  return {
    name,
    ...(id && { id }),
    limits: Object.fromEntries(resources.map(({ resource, isLimited, limit }) => [resource, isLimited ? limit : null])),
    used: Object.fromEntries(resources.map(({ resource, used }) => [resource, used])),
    ...(ports !== "" && { ports }),
    ...(snapshots && { snapshotLimitMib: snapshots.limit }),
    ...(pools && { pools: pools.split(",") }),
  };
}

export function projectList({ projects, freshness }: ListProjectsResponse, choice: Choice = {}): Answer {
  const shown = chosenRows(projectListing, projects, choice);
  const none = projects.length === 0 ? "there is no project" : "no project fits the filters";
  return {
    json: { projects: shown.map(projectJson), freshness: freshnessJson(freshness) },
    notes: [...freshnessNotes(freshness), ...(shown.length === 0 ? [none] : [])],
    text: (paint) => renderListing(projectListing, shown, choice, paint),
  };
}

export function projectChanged(name: string, what: string, { index, changed, project }: ProjectResponse): Answer {
  const isOver = project?.resources.some(({ isLimited, used, limit }) => isLimited && used > limit) === true;
  return {
    json: { name, ...(project && projectJson(project)), index, changed },
    text: () => `project ${name} ${changed ? what : "has these limits already"}`,
    notes: isOver ? ["it uses more than a limit allows; its workloads run on, and cannot get more of that"] : [],
  };
}
