/** The page about projects, with what each uses of its limits. */

import { limitNames, type ProjectRow, type ResourceUse } from "../cluster-data.ts";
import { ClusterHead, flagWords, NamedRows, Opener, Removal } from "./cluster-parts.tsx";
import { CallDialog, Field, SizeField, useForm } from "./dialog.tsx";
import { useRead } from "./read.ts";

const titles = { vms: "VMs", cpus: "CPUs", memory: "Memory", disk: "Disk" };

const columns = [
  {
    title: "Project",
    cell: ({ name }: ProjectRow) => (
      <a href={`/vms?q=${name}`} data-row>
        {name}
      </a>
    ),
  },
  ...limitNames.map((name) => ({
    title: titles[name],
    class: "use",
    cell: ({ use }: ProjectRow) => <Use {...use[name]} />,
  })),
  { title: "Ports", cell: ({ ports }: ProjectRow) => ports || <span class="quiet">none</span> },
  { title: "Storage", cell: (project: ProjectRow) => storageText(project) || <span class="quiet">no limit</span> },
];

function storageText({ snapshots, pools }: ProjectRow): string {
  return [pools && `pools ${pools.replaceAll(",", ", ")}`, snapshots && `snapshots up to ${snapshots}`]
    .filter(Boolean)
    .join("; ");
}

function Use({ text, share }: ResourceUse) {
  if (share === null)
    return (
      <>
        {text} <span class="quiet">(no limit)</span>
      </>
    );
  const [tone, word] = share > 1 ? ["bad", "over the limit"] : share === 1 ? ["wait", "full"] : ["", ""];
  return (
    <>
      {text} {word && <span class={`limit ${tone}`}>({word})</span>}
      <div class={`gauge ${tone}`} aria-hidden="true">
        <div style={{ width: `${(100 * Math.min(1, share)).toFixed(1)}%` }} />
      </div>
    </>
  );
}

const actions = (project: ProjectRow) => (
  <>
    <Opener text="Change" of={project.name} dialog={<ProjectDialog project={project} />} />
    <Removal verb="Delete" noun="project" of={project} call="Project.Delete">
      Only a project without users, VMs, services and unfinished tasks can be deleted.
    </Removal>
  </>
);

export function Projects() {
  const read = useRead<readonly ProjectRow[]>("Project.Rows", {});
  return (
    <>
      <ClusterHead
        section="projects"
        lead="The VMs, services and tasks of a project share its limits. Stopped VMs count, too."
      >
        <Opener text="Create project" dialog={<ProjectDialog />} />
      </ClusterHead>
      <NamedRows label="Projects" read={read} empty="There is no project." columns={columns} actions={actions} />
    </>
  );
}

function ProjectDialog({ project }: { project?: ProjectRow }) {
  const before: Readonly<Record<string, string>> = {
    ...Object.fromEntries(limitNames.map((name) => [name, project?.use[name].limit ?? ""])),
    ports: project?.ports ?? "",
    snapshots: project?.snapshots ?? "",
    pools: project?.pools ?? "",
  };
  const [values, field] = useForm(before);
  const name = project?.name ?? values["name"] ?? "";
  const valueOf = (limit: string): string => (values[limit] ?? "").replaceAll(" ", "");
  const changed = Object.keys(before).filter((limit) => valueOf(limit) !== before[limit]);
  const limits = Object.fromEntries(changed.map((limit) => [limit, valueOf(limit) || "none"]));
  const isNew = project === undefined;
  return (
    <CallDialog
      title={isNew ? "Create a project" : `Change the limits of ${name}`}
      button={isNew ? "Create" : "Change"}
      call={isNew ? "Project.Create" : "Project.Set"}
      needs="admin"
      fields={{ name, ...limits, version: project?.version }}
      isReady={isNew ? name !== "" : changed.length > 0}
      command={["project", isNew ? "create" : "set", name || "NAME", ...flagWords(limits)]}
    >
      {isNew && <Field label="Name" {...field("name")} />}
      <div class="fields">
        <Field label="VMs" {...field("vms")} />
        <Field label="CPUs" {...field("cpus")} />
      </div>
      <div class="fields">
        <SizeField label="Memory" unit="GiB" {...field("memory")} />
        <SizeField label="Disk" unit="GiB" {...field("disk")} />
      </div>
      <div class="fields">
        <SizeField label="Snapshots" unit="GiB" {...field("snapshots")} />
        <Field label="Pools" {...field("pools")} />
      </div>
      <p class="quiet">
        An empty field means no limit. A disk with a replica counts twice. A limit below the present use stops nothing.
      </p>
      <Field label="Ports that its users may publish" {...field("ports")} />
      <p class="quiet">For example 8000-8099,9000. An empty field means none.</p>
    </CallDialog>
  );
}
