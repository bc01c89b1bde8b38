/** Decides which failed calls are refused attempts of users, and what their events say. */

import { fullName } from "../../../base/workload-name.ts";
import type { FailedCall } from "../../../transport/serving/failed-call.ts";
import { methodsByService } from "../../../transport/methods-by-service.ts";
import type { AnyMethod } from "../../../transport/wire.ts";
import { MissingVm } from "../projects/missing-vm.ts";
import type { Refusal, User } from "./refusal-counts.ts";

const methods: ReadonlyMap<string, AnyMethod> = new Map(
  Object.values(methodsByService).flatMap((service) => Object.values(service).map((one) => [one.path, one])),
);
const mostMessageLength = 300;

/** Returns null if the failure is no refusal for lack of rights, or if it is recorded elsewhere. */
export function refusalOfCall({ path, caller, request, error }: FailedCall): Refusal | null {
  if (caller.kind !== "user") return null;
  const call = path.replace(/^\/blixard\.v1\./, "");
  if (error instanceof MissingVm) return refusalAtProjects(caller, call, methods.get(path), error);
  // The node that the user has called records a forwarded call. An error with a group has its event from the log.
  if (error.code !== "FORBIDDEN" || caller.isForwarded === true || error.place.group !== undefined) return null;
  return forbiddenCall(caller, call, subjectIn(methods.get(path), request), error.message);
}

/** `call` has the service and the method in any spelling, such as `Vm.Stop`. The user has chosen `name`. */
export function forbiddenCall(user: Refusal["user"], call: string, name: string, message: string): Refusal {
  const what = wordOf(call);
  const kind = (["vm", "service", "task"] as const).find((one) => what.startsWith(`${one}-`));
  const subject = subjectOf(name);
  const isWorkload = kind !== undefined && subject !== "";
  return {
    user,
    what,
    subject: isWorkload ? fullName(kind, subject) : subject,
    isWorkload,
    code: "FORBIDDEN",
    // Cutting the text may leave half of a surrogate pair, which the log refuses; this replaces it.
    message: Buffer.from(message.slice(0, mostMessageLength)).toString(),
    count: 1,
  };
}

/**
 * A read of a VM that does not exist counts as 0 attempts: clients do that to find a free name or to await a deletion.
 * It still gets an entry, or the log index would reveal which names exist in other projects.
 */
function refusalAtProjects(user: User, call: string, method: AnyMethod | undefined, error: MissingVm): Refusal {
  const { name, isForeign } = error.asked;
  const isRead = method?.may.includes("viewer") === true;
  return {
    user,
    what: wordOf(call),
    subject: subjectOf(name),
    isWorkload: true,
    code: error.code,
    message: `the VM is in none of the projects of ${user.name}`,
    count: isForeign || !isRead ? 1 : 0,
  };
}

/** Converts `Cluster/AddUser` to `cluster-add-user`. */
function wordOf(call: string): string {
  const words = call.slice(0, 48).match(/[A-Z]?[a-z]+/g) ?? ["unknown"];
  return words.slice(0, 6).join("-").toLowerCase();
}

/** Text that can be no name is left out. */
function subjectOf(name: string): string {
  return /^[\w./:@-]{1,80}$/.test(name) ? name : "";
}

function subjectIn(method: AnyMethod | undefined, request: Buffer | undefined): string {
  if (method === undefined || request === undefined) return "";
  try {
    const { vm, name, node } = method.requestDeserialize(request) as Readonly<Record<string, unknown>>;
    return [vm, name, node].find((field): field is string => typeof field === "string" && field !== "") ?? "";
  } catch {
    // A malformed request is an attempt, too.
    return "";
  }
}
