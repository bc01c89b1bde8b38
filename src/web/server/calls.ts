/** The table of the calls that the page may make. The daemon checks the role of the user for each one. */

import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { parseName, parseExistingSnapshot } from "../../client/values/name.ts";
import { parseNewDisk } from "../../client/settings/new-disk.ts";
import { changeSnapshot } from "../../client/snapshots/snapshot-change.ts";
import { joinAdvice } from "../../client/cluster/cluster-join.ts";
import { assertedBy } from "../../client/workers/worker-drain.ts";
import { parseAssertion } from "../../client/settings/assertion.ts";
import type { CallOptions, Connection } from "../../transport/client.ts";
import type { VmNameRequest, VmResponse } from "../../transport/messages.generated.ts";
import type { Kind, Notice } from "../page-data.ts";
import { type Call, type CallParts, warningsOf } from "./call.ts";
import type { Fields } from "./fields.ts";
import { backupCalls } from "./backup-calls.ts";
import { clusterCalls } from "./cluster-calls.ts";
import { imageCalls } from "./image-calls.ts";
import { notifyCalls } from "./notify-calls.ts";
import { memberCalls } from "./member-calls.ts";
import { storageCalls } from "./storage-calls.ts";
import { vmCalls } from "./vm-calls.ts";
import { asSentence } from "../sentence.ts";
import { formerContentNote } from "../../client/snapshots/former-content.ts";

/** The calls with which the page reads the graphs of VMs and workers. */
const usageCalls = { "Vm.Usage": usage("vm"), "Worker.Usage": usage("worker") };

/** The calls with which the page follows long work. */
const jobCalls: Readonly<Record<string, Call>> = {
  "Job.List": { is: "read", run: async ({ jobs }) => jobs.all },
  "Job.Dismiss": { is: "input", run: async ({ jobs, fields }) => (jobs.dismiss(fields.text("job")), {}) },
};

type Method = (daemon: Connection) => (request: VmNameRequest, options: CallOptions) => Promise<VmResponse>;

/** A change of the workload that the field `name` names. `more` returns further fields of the request. */
function change(kind: Kind, method: Method, more: (parts: CallParts) => object = () => ({})): Call {
  const run = async (parts: CallParts): Promise<Notice> => {
    const { fields, write, workloads } = parts;
    const { expected } = fields;
    const asked = {
      name: fields.text("name"),
      acceptDataLoss: false,
      from: "",
      uuid: "",
      boot: "",
      expected,
      ...more(parts),
    };
    const { vm, warnings, notes, dataNote } = await write((daemon, request, options) =>
      method(daemon)({ ...asked, request }, options),
    );
    // Add a new workload to the mirror now, so that the next page shows it even before its event arrives.
    if (vm !== null && vm.desired !== "deleted" && workloads[kind].get(vm.name) === undefined) workloads[kind].set(vm);
    return warningsOf([...warnings, ...notes, dataNote]);
  };
  return { is: "write", run };
}

const confirmed = ({ fields }: CallParts): object => (fields.requireConfirmed("name"), {});
const forced = ({ fields }: Pick<CallParts, "fields">): object => ({ force: fields.flag("force") });
const moved = ({ fields }: CallParts): object => ({ to: fields.text("to"), live: fields.flag("live") });
/** The field `uuid` protects a deletion at level 9, which cannot check `expected`, too. */
function deletion(parts: CallParts): object {
  return { ...confirmed(parts), uuid: parts.fields.expected.uuid };
}

const consoleLines = 1_000;

function logs(kind: Kind): Call {
  async function* stream({ fields, session, signal }: CallParts): AsyncIterable<string> {
    const request = { name: fields.text("name"), tail: consoleLines, follow: true, interactive: kind === "vm" };
    for await (const { text } of session.stream((daemon) => daemon[kind].logs(request, { signal })))
      yield Buffer.from(text).toString("base64");
  }
  return { is: "read", stream };
}

async function* screen({ fields, session, signal }: CallParts): AsyncIterable<string> {
  const request = { name: fields.text("name"), session: fields.text("session") };
  for await (const { stdout } of session.stream((daemon) => daemon.vm.vnc(request, { signal })))
    yield Buffer.from(stdout).toString("base64");
}

async function snapshot({ fields, session }: CallParts): Promise<Notice> {
  const action = (["restore", "delete"] as const).find((one) => one === fields.text("action")) ?? "create";
  if (action !== "create") fields.requireConfirmed("snapshot");
  const text = fields.text("snapshot");
  const asked = {
    name: fields.text("name"),
    snapshot: action === "create" ? parseName(text, "snapshot") : parseExistingSnapshot(text),
    action,
    expectedUuid: fields.expected.uuid,
    expectedCreatedMs: fields.count("createdMs"),
  } as const;
  const { former, warning } = await changeSnapshot(session, asked);
  if (action !== "restore") return warningsOf([warning]);
  const kept =
    former === ""
      ? asSentence(formerContentNote(former))
      : `What they had before is in the new snapshot ${former}. Restore it to go back.`;
  const title = `Snapshot ${text} is restored`;
  return {
    title,
    notes: [`The disks of ${asked.name} have the content of the snapshot.`, kept],
    ...warningsOf([warning]),
  };
}

function setAdmin({ fields, write, state: { own } }: CallParts): Promise<unknown> {
  const isDead = fields.flag("dead");
  if (isDead) fields.requireConfirmed("node");
  const asserted = isDead ? assertedBy(parseAssertion(fields.text("assert")), own.caller?.name || undefined) : "";
  // A machine that replaces this one may get its name, but not its id.
  const asked = {
    node: fields.firstText(["nodeId", "node"]),
    admin: fields.text("admin"),
    asserted,
    releasesBound: isDead,
  };
  return write((daemon, request, options) => daemon.worker.setAdmin({ ...asked, live: true, request }, options));
}

const table: Readonly<Record<string, Call>> = {
  ...vmCalls,
  ...imageCalls,
  ...backupCalls,
  ...clusterCalls,
  ...notifyCalls,
  ...storageCalls,
  ...memberCalls,
  ...jobCalls,
  "Vm.Start": change(
    "vm",
    ({ vm }) => vm.start,
    (parts) => (parts.fields.flag("acceptDataLoss") ? { ...confirmed(parts), acceptDataLoss: true } : {}),
  ),
  "Vm.Stop": change("vm", ({ vm }) => vm.stop, forced),
  "Vm.Restart": change(
    "vm",
    ({ vm }) => vm.restart,
    ({ fields }) => ({ ...forced({ fields }), boot: fields.text("boot") }),
  ),
  "Vm.Pause": change("vm", ({ vm }) => vm.pause),
  "Vm.Resume": change("vm", ({ vm }) => vm.resume),
  "Vm.Migrate": change("vm", ({ vm }) => vm.migrate, moved),
  "Vm.Rename": change(
    "vm",
    ({ vm }) => vm.rename,
    ({ fields }) => ({ newName: parseName(fields.text("newName"), "VM") }),
  ),
  "Vm.Delete": change("vm", ({ vm }) => vm.delete, deletion),
  "Vm.CreateVolume": {
    is: "write",
    run: ({ fields, write }) => {
      const asked = { vm: fields.text("name"), disk: parseNewDisk(`${fields.text("disk")}=${fields.text("size")}`) };
      return write((daemon, request, options) =>
        daemon.vm.createVolume({ ...asked, request, expected: fields.expected }, options),
      );
    },
  },
  "Vm.ChangeSnapshot": { is: "once", run: snapshot },
  ...usageCalls,
  "Vm.Logs": logs("vm"),
  "Vm.Type": {
    is: "input",
    run: ({ fields, session }) =>
      session.once((daemon, options) =>
        daemon.vm.type({ name: fields.text("name"), data: fields.bytes("data") }, options),
      ),
  },
  "Vm.Vnc": { is: "input", stream: screen },
  "Vm.Feed": {
    is: "input",
    run: ({ fields, session }) => {
      const asked = { session: fields.text("session"), offset: fields.count("offset"), data: fields.bytes("data") };
      return session.read((daemon, options) => daemon.vm.feed(asked, options));
    },
  },
  // Without a program, this starts a service that exists.
  "Service.Start": change("service", ({ service }) => service.start),
  "Service.Stop": change("service", ({ service }) => service.stop),
  "Service.Restart": change("service", ({ service }) => service.restart),
  "Service.Remove": change("service", ({ service }) => service.remove, confirmed),
  "Service.Logs": logs("service"),
  "Task.Cancel": change("task", ({ task }) => task.cancel),
  "Task.Remove": change("task", ({ task }) => task.remove, confirmed),
  "Task.Logs": logs("task"),
  "Worker.SetAdmin": { is: "write", run: setAdmin },
  "Cluster.CreateToken": {
    is: "write",
    may: "admin",
    run: async ({ fields, write }) => {
      const name = parseName(fields.text("name"), "node");
      const made = await write((daemon, request, options) => daemon.cluster.createToken({ name, request }, options));
      return { ...made, ...(await joinAdvice(made)) };
    },
  },
};

export const calls: ReadonlyMap<string, Call> = new Map(Object.entries(table));

function usage(service: "vm" | "worker") {
  const run = ({ fields, session }: { readonly fields: Fields; readonly session: DaemonSession }) => {
    const request = { name: fields.text("name"), range: fields.text("range") };
    return session.read((daemon, options) => daemon[service].usage(request, options));
  };
  return { is: "read", run } as const;
}
