/** The data sources: `blixard_vm`, `blixard_vms` and `blixard_workers`. */

import { UserError } from "../../base/errors.ts";
import { parseName } from "../../client/values/name.ts";
import { listWorkloads } from "../../client/vms/workload-list.ts";
import type { VmView, WorkerView } from "../../transport/messages.generated.ts";
import { type Attribute, computed, requiredText, textList, type ValueType } from "./attributes.ts";
import { consistent } from "./operation.ts";
import type { DataSource } from "./resource.ts";
import { textIn, type Value, type Values } from "./values.ts";
import { settingOf, settingValuesOf, statusOf, vmAttributes } from "./vm-attributes.ts";
import { vmNamed } from "./vm-lookup.ts";
import { statusAttributes } from "./vm-status.ts";

const vmName = requiredText("name", "Name of the VM.", (text) => parseName(text, "VM"));

const ofVm: readonly Attribute[] = [
  ...vmAttributes
    .filter(({ name, isSecret }) => isSecret !== true && (name === "start" || settingOf(name) !== undefined))
    .map((attribute) => ({ ...attribute, use: "computed" as const })),
  ...statusAttributes,
];

function vmValues(view: VmView): Values {
  const all = { ...settingValuesOf(view), ...statusOf(view) };
  const valueOf = ({ name, type }: Attribute): Value => all[name] ?? (type === textList ? [] : null);
  return Object.fromEntries([vmName, ...ofVm].map((attribute) => [attribute.name, valueOf(attribute)]));
}

const listOf = (fields: readonly Pick<Attribute, "name" | "type">[]): ValueType => [
  "list",
  ["object", Object.fromEntries(fields.map(({ name, type }) => [name, type]))],
];

const labelFilter = (what: string): Attribute => ({
  name: "label",
  type: textList,
  use: "optional",
  description: `Only ${what} that have all these labels, such as zone=a.`,
});

const hasAll = (labels: Value | undefined, { label }: Values): boolean =>
  ((label ?? []) as readonly string[]).every((one) => (labels as readonly string[]).includes(one));

const workerFields: readonly (readonly [string, ValueType, (worker: WorkerView) => Value])[] = [
  ["name", "string", ({ name }) => name],
  ["id", "string", ({ nodeId }) => nodeId],
  ["admin", "string", ({ admin }) => admin],
  ["health", "string", ({ health }) => health],
  ["cpus", "number", ({ cpus }) => cpus],
  ["memory_mib", "number", ({ memoryMib }) => memoryMib],
  ["disk_mib", "number", ({ diskMib }) => diskMib],
  ["free_cpus", "number", ({ freeCpus }) => freeCpus],
  ["free_memory_mib", "number", ({ freeMemoryMib }) => freeMemoryMib],
  ["free_disk_mib", "number", ({ freeDiskMib }) => freeDiskMib],
  ["drivers", textList, ({ drivers }) => drivers],
  ["bridges", textList, ({ bridges }) => bridges],
  ["label", textList, ({ labels }) => labels],
];

export const dataSources: Readonly<Record<string, DataSource>> = {
  blixard_vm: {
    description: "One VM. It has the settings of the resource, except the secret ones, and its status.",
    attributes: [vmName, ...ofVm],
    async read(operation, config) {
      const name = textIn(config, "name");
      const view = await vmNamed(operation, name);
      if (view !== null) return vmValues(view);
      throw new UserError("NOT_FOUND", `there is no VM ${name}`, { next: "See `blixard vm list`." });
    },
  },
  blixard_vms: {
    description: "VMs, sorted by name.",
    attributes: [
      labelFilter("VMs"),
      { name: "project", type: "string", use: "optional", description: "Only the VMs of this project." },
      computed("vms", listOf([vmName, ...ofVm]), "Each has the attributes of the data source `blixard_vm`."),
    ],
    async read(operation, config) {
      const { vms } = await listWorkloads(operation.daemon, "vm", true);
      const project = textIn(config, "project");
      const isWanted = (vm: Values): boolean => hasAll(vm["label"], config) && [vm["project"], ""].includes(project);
      return { ...config, vms: vms.map(vmValues).filter(isWanted) };
    },
  },
  blixard_workers: {
    description: "Workers, sorted by name.",
    attributes: [
      labelFilter("workers"),
      computed(
        "workers",
        listOf(workerFields.map(([name, type]) => ({ name, type }))),
        `Each has ${workerFields.map(([name]) => `\`${name}\``).join(", ")}.`,
      ),
    ],
    async read(operation, config) {
      const { workers } = await operation.read((client, options) => client.worker.list(consistent, options));
      const wanted = workers.filter(({ labels }) => hasAll(labels, config)).sort((a, b) => (a.name < b.name ? -1 : 1));
      const valuesOf = (worker: WorkerView): Values =>
        Object.fromEntries(workerFields.map(([name, , read]) => [name, read(worker)]));
      return { ...config, workers: wanted.map(valuesOf) };
    },
  },
};
