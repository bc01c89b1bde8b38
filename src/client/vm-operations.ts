/** The operations of the package's client that take several calls: `vm.wait` and `vm.clone`. */

import { copyNotes } from "./backup/copy-notes.ts";
import { cloneVm } from "./backup/vm-clone.ts";
import { present } from "../base/assert.ts";
import { UserError } from "../base/errors.ts";
import type { VmView } from "../transport/messages.generated.ts";
import { type DaemonSession, defaultWaitMs, type SessionOptions } from "./session/daemon-session.ts";
import { namesOfFields, ownText } from "./session/own-advice.ts";
import { ProgressLines } from "./session/progress.ts";
import { parseExistingSnapshot, parseName } from "./values/name.ts";
import { awaitVm, startWaitMs, vmGoals } from "./vms/vm-wait.ts";

export interface WaitRequest {
  readonly name: string;
  /** `stopped` includes a VM that has failed. Default: `running`. */
  readonly for?: "running" | "paused" | "stopped" | "gone" | undefined;
}

export interface CloneRequest {
  /** The name of the original. */
  readonly vm: string;
  /** The name of the new VM. */
  readonly name: string;
  /** The worker for the new VM. Default: the cluster chooses one. */
  readonly node?: string | undefined;
  /** The snapshot to copy instead of the disk. */
  readonly snapshot?: string | undefined;
  /** The worker whose older copy of the disk to use instead. */
  readonly from?: string | undefined;
  /** True: publish the same ports, or fail. False: none. Default: those that are free. */
  readonly publish?: boolean | undefined;
  /** Runs the user data of the original again at the first boot. */
  readonly runUserData?: boolean | undefined;
  readonly start?: boolean | undefined;
}

export interface CloneResult {
  readonly vm: VmView;
  /** The settings of the original that the clone lacks, completely or in part. */
  readonly leftOut: readonly string[];
  /** For people: why settings were left out, and whether the copy may be inconsistent. */
  readonly notes: readonly string[];
}

export interface OperationOptions {
  /** The time limit of the whole operation. */
  readonly timeoutMs?: number | undefined;
  /** Gets a line for people when the state changes, and from time to time during a long copy. */
  readonly onProgress?: ((line: string) => void) | undefined;
}

/** Opens a session on the connections of the client. */
export type OpenSession = (options: Omit<SessionOptions, "address">) => DaemonSession;

/** The fields that advice can name. */
export const cloneFields = [
  "node",
  "snapshot",
  "from",
  "publish",
  "runUserData",
  "start",
] satisfies (keyof CloneRequest)[];

function sessionOptions({ timeoutMs, onProgress = () => {} }: OperationOptions): Omit<SessionOptions, "address"> {
  const frontEnd = { work: "the call", limitName: "`timeoutMs`", newProgress: () => new ProgressLines(onProgress) };
  return { timeoutMs: timeoutMs ?? null, notify: (line) => onProgress(line), frontEnd };
}

export async function waitOperation(
  open: OpenSession,
  { name, for: goal = "running" }: WaitRequest,
  options: OperationOptions,
): Promise<VmView | null> {
  if (!vmGoals.includes(goal))
    throw new UserError("INVALID_ARGUMENT", `a VM cannot be ${JSON.stringify(goal)}`, {
      next: `Wait for one of: ${vmGoals.join(", ")}.`,
    });
  const defaultLimit = { timeoutMs: goal === "running" ? startWaitMs() : defaultWaitMs, isDefaultLimit: true };
  const daemon = open({ ...sessionOptions(options), ...(options.timeoutMs === undefined && defaultLimit) });
  return (await awaitVm(daemon, parseName(name ?? "", "VM"), goal)).vm;
}

export async function cloneOperation(
  open: OpenSession,
  request: CloneRequest,
  options: OperationOptions,
): Promise<CloneResult> {
  const {
    vm = "",
    name = "",
    from = "",
    snapshot = "",
    node = "",
    publish,
    runUserData = false,
    start = false,
  } = request;
  if (from !== "" && snapshot !== "")
    throw new UserError("INVALID_ARGUMENT", "`from` and `snapshot` name two sources", { next: "Give one of them." });
  const clone = await cloneVm(open(sessionOptions(options)), {
    vm: parseName(vm, "VM"),
    name: parseName(name, "VM"),
    from,
    snapshot: snapshot && parseExistingSnapshot(snapshot),
    node,
    publish,
    runsUserData: runUserData,
    start,
  });
  const notes = [clone.warning, ...copyNotes(clone)].filter(Boolean);
  return {
    vm: present(clone.created.vm, "the answer to a creation has its VM"),
    leftOut: clone.leftOut.map(({ setting }) => setting),
    notes: notes.map((note) => ownText(note, { nameOf: namesOfFields(cloneFields) })),
  };
}
