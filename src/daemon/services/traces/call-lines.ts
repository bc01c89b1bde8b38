/**
 * Records what users have asked for, so that the check can compare it with the committed entries (`spec/Calls.tla`).
 *
 * A handler computes an entry from its request: it chooses a command, looks up names, and adds defaults. The entry
 * alone cannot show a mistake in that. So this table reads each request a second time, with no code of its handler.
 * When an entry for the request is applied, the node writes both into one line. A request whose outcome stays unknown
 * has no line, and neither has a repetition of one that was applied before.
 */

import { fullName, type WorkloadKind } from "../../../base/workload-name.ts";
import { argumentTraceLevel, levelOf } from "../../../core/state-machine/model/level.ts";
import { listWorkers } from "../../../core/state-machine/state/query.ts";
import type { GroupMember } from "../../../core/member/group-member.ts";
import { members } from "../../../core/raft/configuration.ts";
import { configurationInForce } from "../../../core/raft/state.ts";
import type { TracedCall } from "../../../trace/lines/traced-call.ts";
import type { TraceWriter } from "../../../trace/writing/writer-contract.ts";
import type { VmCreateRequest, VmMigrateRequest, VmSetRequest } from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";

export interface CallLineParts {
  readonly self: { readonly id: string };
  readonly groupMember: GroupMember;
  readonly trace: Pick<TraceWriter, "append">;
}

/** `worker` is the name or id as the user has given it, or "". */
type Asked = Omit<TracedCall, "workers"> & { readonly worker?: string };

/** Null: the specification does not model the entries of this request. */
type Readings<Handlers> = {
  readonly [Name in keyof Handlers]?: Handlers[Name] extends (request: infer Request, ...rest: never[]) => unknown
    ? (request: Request, self: string) => Asked | null
    : never;
};

const about =
  (call: TracedCall["call"], kind: WorkloadKind) =>
  ({ name }: { readonly name: string }): Asked => ({ call, workload: fullName(kind, name) });

/** A size of 0 asks for the default. */
function sizeIn({ cpus, memoryMib }: { readonly cpus: number | null; readonly memoryMib: number | null }) {
  return { ...(cpus ? { cpus } : {}), ...(memoryMib ? { memoryMib } : {}) };
}

function creation(call: "create" | "run", kind: WorkloadKind, request: VmCreateRequest): Asked {
  const start = kind !== "vm" || request.start;
  return { ...about(call, kind)(request), worker: request.node, start, ...sizeIn(request) };
}

function migration(kind: WorkloadKind, request: VmMigrateRequest): Asked {
  const pool = kind === "vm" && request.storage !== "" && { namesPool: true as const };
  return { ...about(request.live ? "migrate-live" : "migrate", kind)(request), worker: request.to, ...pool };
}

function change(request: VmSetRequest): Asked {
  const { settings, values, isService } = request;
  const cpus = settings.includes("cpus") ? (values?.cpus ?? 0) : request.cpus;
  const memoryMib = settings.includes("memory") ? (values?.memoryMib ?? 0) : request.memoryMib;
  return { ...about("set", isService ? "service" : "vm")(request), ...sizeIn({ cpus, memoryMib }) };
}

const readings: { readonly [Service in keyof ServiceHandlers]?: Readings<ServiceHandlers[Service]> } = {
  vm: {
    create: (request) => creation("create", "vm", request),
    createWithDisk: ({ nodeId, start }) => ({ call: "create", worker: nodeId, start }),
    start: (request) => about(request.acceptDataLoss ? "start-with-loss" : "start", "vm")(request),
    stop: about("stop", "vm"),
    restart: about("restart", "vm"),
    pause: about("pause", "vm"),
    resume: about("resume", "vm"),
    delete: about("delete", "vm"),
    set: change,
    rename: ({ name, newName }) => ({ call: "rename", workload: name, newName }),
    migrate: (request) => migration("vm", request),
    forgetVolume: ({ vm, node }) => ({ call: "forget-copy", workload: vm, worker: node }),
  },
  service: {
    start: (request) => creation("run", "service", request),
    stop: about("stop", "service"),
    restart: about("restart", "service"),
    remove: about("delete", "service"),
    migrate: (request) => migration("service", request),
  },
  task: {
    submit: (request) => creation("create", "task", request),
    cancel: about("stop", "task"),
    remove: about("delete", "task"),
  },
  worker: {
    register: (request, self) => ({ call: "register", worker: request.node || self, ...sizeIn(request) }),
    remove: ({ node }) => ({ call: "remove-worker", worker: node }),
    setAdmin: ({ node, asserted }) => (asserted === "" ? null : { call: "declare-dead", worker: node }),
  },
};

type Handler = (request: never, context: CallContext) => unknown;
type Reading = (request: never, self: string) => Asked | null;

export function withCallLines(parts: CallLineParts, handlers: ServiceHandlers): ServiceHandlers {
  const services = Object.entries(readings).map(([service, calls]) => {
    const plain = handlers[service as keyof ServiceHandlers] as unknown as Record<string, Handler>;
    const recorded = Object.entries(calls as Record<string, Reading>).map(([name, read]) => {
      const handle: Handler = (request, context) =>
        plain[name]?.(request, recording(parts, read(request, parts.self.id), context));
      return [name, handle];
    });
    return [service, { ...plain, ...Object.fromEntries(recorded) }];
  });
  return { ...handlers, ...Object.fromEntries(services) };
}

function recording({ groupMember, trace }: CallLineParts, asked: Asked | null, context: CallContext): CallContext {
  if (asked === null) return context;
  const { worker = "", ...call } = asked;
  const takenAt = groupMember.appliedIndex;
  const formerBearers = bearersOf(groupMember, worker);
  const noteEntry = (index: number): void => {
    if (index <= takenAt || index > groupMember.appliedIndex) return;
    if (groupMember.isRemoved || levelOf(groupMember.state) < argumentTraceLevel) return;
    const workers = [...new Set([...formerBearers, ...bearersOf(groupMember, worker)])];
    trace.append(groupMember.raft.group, { event: "ServeCall", index, ...call, ...(worker !== "" && { workers }) });
  };
  return { ...context, noteEntry };
}

/** Returns the ids of the members and workers with this name or id. A worker can outlast its membership. */
function bearersOf({ raft, state }: GroupMember, name: string): readonly string[] {
  if (name === "") return [];
  const workers = listWorkers(state).map(({ worker }) => ({ id: worker.node, name: worker.name }));
  const nodes = [...members(configurationInForce(raft).configuration), ...workers];
  return nodes.filter((node) => node.id === name || node.name === name).map(({ id }) => id);
}
