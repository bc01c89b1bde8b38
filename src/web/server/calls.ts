/** The table of the calls that the page may make. The daemon checks the role of the user for each one. */

import { parseName } from "../../cli/flags/name.ts";
import { parseNewDisk } from "../../cli/flags/new-disk.ts";
import type { DaemonSession } from "../../cli/session/daemon-session.ts";
import { changeSnapshot } from "../../cli/work/snapshot-change.ts";
import { setVm } from "../../cli/work/vm-set.ts";
import { assertedBy, parseAssertion } from "../../cli/work/worker-drain.ts";
import { UserError } from "../../base/errors.ts";
import type { CallOptions, Connection } from "../../transport/client.ts";
import type { VmNameRequest, VmResponse, VmView } from "../../transport/messages.generated.ts";
import type { Kind } from "../page-data.ts";
import type { ClusterState } from "../views/cluster-state.ts";
import type { Fields } from "./fields.ts";
import { usageCalls } from "./usage-calls.ts";
import { changeOf, createRequest, planData, requestLike } from "./vm-forms.ts";
import { parseExistingSnapshot } from "../../cli/flags/snapshot-arguments.ts";

export interface CallParts {
  readonly fields: Fields;
  readonly session: DaemonSession;
  /** Sends a change with the id that the page has given to the action. */
  readonly write: DaemonSession["write"];
  readonly workloads: ClusterState["workloads"];
  /** Aborted when the browser has gone, or the daemon is replaced. */
  readonly signal: AbortSignal;
}

/**
 * `read` changes nothing. `input` goes to a guest. `write` has a request id, so it can be repeated. `once` has none:
 * the server remembers its outcome. `may` is the lowest role; by default viewer for `read`, and otherwise operator.
 */
export type Call = { readonly may?: "operator" | "admin" } & (
  | { readonly is: "read" | "input" | "write" | "once"; readonly run: (parts: CallParts) => Promise<unknown> }
  | { readonly is: "read" | "input"; readonly stream: (parts: CallParts) => AsyncIterable<unknown> }
);

type Method = (daemon: Connection) => (request: VmNameRequest, options: CallOptions) => Promise<VmResponse>;

/** A change of the workload that the field `name` names. `more` returns further fields of the request. */
function change(kind: Kind, method: Method, more: (fields: Fields) => object = () => ({})): Call {
  const run = async ({ fields, write, workloads }: CallParts): Promise<object> => {
    const asked = { name: fields.text("name"), acceptDataLoss: false, ...more(fields) };
    const { vm } = await write((daemon, request, options) => method(daemon)({ ...asked, request }, options));
    // The next page shows the result, also if its event has not arrived yet.
    if (vm !== null && vm.desired !== "deleted" && workloads[kind].get(vm.name) === undefined) workloads[kind].set(vm);
    return {};
  };
  return { is: "write", run };
}

const confirmed = (fields: Fields): object => (fields.requireConfirmed("name"), {});
const forced = (fields: Fields): object => ({ force: fields.flag("force") });
const moved = (fields: Fields): object => ({ to: fields.text("to"), live: fields.flag("live") });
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

async function plan({ fields, session, workloads }: CallParts): Promise<unknown> {
  const purpose = fields.flag("isMove") ? "move" : fields.flag("isChange") ? "change" : "create";
  const like = purpose === "create" ? null : await requestLike(viewOf(workloads, fields.text("name")), fields);
  // A move is planned under the name of the VM, so that its own ports and addresses do not count as taken.
  const request = like ?? (await createRequest(fields));
  return planData((await session.read((daemon, options) => daemon.vm.plan(request, options))).plan, purpose);
}

function viewOf({ vm }: CallParts["workloads"], name: string): VmView {
  const view = vm.get(name)?.view;
  if (view === undefined) throw new UserError("NOT_FOUND", `there is no VM ${name}`);
  return view;
}

async function create({ fields, write, workloads }: CallParts): Promise<object> {
  const spec = await createRequest(fields);
  const { vm } = await write((daemon, request, options) => daemon.vm.create({ ...spec, request }, options));
  if (vm !== null) workloads.vm.set(vm);
  return {};
}

async function set({ fields, session, write }: CallParts): Promise<object> {
  await setVm({ read: session.read.bind(session), write }, fields.text("name"), await changeOf(fields));
  return {};
}

async function snapshot({ fields, session }: CallParts): Promise<object> {
  const action = (["restore", "delete"] as const).find((one) => one === fields.text("action")) ?? "create";
  if (action !== "create") fields.requireConfirmed("snapshot");
  const text = fields.text("snapshot");
  const asked = {
    name: fields.text("name"),
    snapshot: action === "create" ? parseName(text, "snapshot") : parseExistingSnapshot(text),
    action,
  } as const;
  await changeSnapshot(session, asked);
  return {};
}

function setAdmin({ fields, write }: CallParts): Promise<unknown> {
  const isDead = fields.flag("dead");
  if (isDead) fields.requireConfirmed("node");
  const asserted = isDead ? assertedBy(parseAssertion(fields.text("assert"))) : "";
  const asked = { node: fields.text("node"), admin: fields.text("admin"), asserted, releasesBound: isDead };
  return write((daemon, request, options) => daemon.worker.setAdmin({ ...asked, live: true, request }, options));
}

const table: Readonly<Record<string, Call>> = {
  "Vm.Plan": { is: "read", run: plan },
  "Vm.Create": { is: "write", run: create },
  "Vm.Set": { is: "write", run: set },
  "Vm.Start": change(
    "vm",
    ({ vm }) => vm.start,
    (fields) => (fields.flag("acceptDataLoss") ? { ...confirmed(fields), acceptDataLoss: true } : {}),
  ),
  "Vm.Stop": change("vm", ({ vm }) => vm.stop, forced),
  "Vm.Restart": change("vm", ({ vm }) => vm.restart),
  "Vm.Pause": change("vm", ({ vm }) => vm.pause),
  "Vm.Resume": change("vm", ({ vm }) => vm.resume),
  "Vm.Migrate": change("vm", ({ vm }) => vm.migrate, moved),
  "Vm.Rename": change(
    "vm",
    ({ vm }) => vm.rename,
    (fields) => ({ newName: parseName(fields.text("newName"), "VM") }),
  ),
  "Vm.Delete": change("vm", ({ vm }) => vm.delete, confirmed),
  "Vm.CreateVolume": {
    is: "write",
    run: ({ fields, write }) => {
      const asked = { vm: fields.text("name"), disk: parseNewDisk(`${fields.text("disk")}=${fields.text("size")}`) };
      return write((daemon, request, options) => daemon.vm.createVolume({ ...asked, request }, options));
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
  "Image.List": {
    is: "read",
    run: async ({ session }) =>
      (await session.read((daemon, options) => daemon.image.list({}, options))).images.map(({ name }) => name),
  },
  "Cluster.CreateToken": {
    is: "write",
    run: ({ fields, write }) => {
      const name = parseName(fields.text("name"), "node");
      return write((daemon, request, options) => daemon.cluster.createToken({ name, request }, options));
    },
  },
};

export const calls: ReadonlyMap<string, Call> = new Map(Object.entries(table));
