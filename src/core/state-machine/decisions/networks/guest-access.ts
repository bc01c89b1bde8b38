/** Decisions about what guests reach of the nodes (`model/networks/guest-access.ts`). */

import { present } from "../../../../base/assert.ts";
import type { WorkerAnswered } from "../../model/commands.ts";
import { accept, type Decision, refuse, type Write } from "../../model/decision.ts";
import type { GuestAccessCommand, GuestAccessRecord } from "../../model/networks/guest-access.ts";
import { mostExceptions, trialMs } from "../../model/networks/guest-access.ts";
import { recordEvent } from "../../state/events.ts";
import { shareOf } from "../../state/shards.ts";
import { clusterKey, type ReplicatedState } from "../../state/state.ts";

const unchanged = accept({ changed: false } satisfies WorkerAnswered);

export function guestAccessOf(state: ReplicatedState): GuestAccessRecord {
  return state.cluster.get(clusterKey)?.guestAccess ?? {};
}

export function decideGuestAccess(state: ReplicatedState, command: GuestAccessCommand): Decision {
  if (command.kind === "guest-access") return decideSettings(state, command);
  const { node, addresses, takenPorts } = command;
  const record = { addresses, ...(takenPorts && { takenPorts }) };
  if (state.former.has(node) || JSON.stringify(state.nodeAddresses.get(node)) === JSON.stringify(record))
    return unchanged;
  return accept({ changed: true } satisfies WorkerAnswered, { table: "node-address", key: node, record });
}

function decideSettings(
  state: ReplicatedState,
  command: Extract<GuestAccessCommand, { kind: "guest-access" }>,
): Decision {
  const { allow = [], remove = [], enforces = false } = command;
  const { allowed: before = [], trialUntilMs } = guestAccessOf(state);
  const missing = remove.find((exception) => !before.includes(exception));
  if (missing !== undefined) return refuse("NOT_FOUND", "guest-exception-missing", missing);
  const allowed = [...new Set([...before.filter((exception) => !remove.includes(exception)), ...allow])].sort();
  if (allowed.length > mostExceptions) return refuse("OVERLOADED", "too-many-guest-exceptions", mostExceptions);
  const subjects = [
    ...allowed.flatMap((exception) => (before.includes(exception) ? [] : `guests reach ${exception}`)),
    ...before.flatMap((exception) => (allowed.includes(exception) ? [] : `guests do not reach ${exception}`)),
    ...(enforces && trialUntilMs !== undefined ? ["guests reach no other service of a node"] : []),
  ];
  if (subjects.length === 0) return unchanged;
  const record = { ...(allowed.length > 0 && { allowed }), ...(!enforces && trialUntilMs && { trialUntilMs }) };
  return accept(
    { changed: true } satisfies WorkerAnswered,
    settingsWrite(state, record),
    ...subjects.map((subject) => recordEvent({ kind: "cluster", what: "wanted", subject, node: null, text: "" })),
  );
}

function settingsWrite(state: ReplicatedState, guestAccess: GuestAccessRecord): Write {
  const cluster = present(state.cluster.get(clusterKey), "the cluster is initialized");
  return { table: "cluster", key: clusterKey, record: { ...cluster, guestAccess } };
}

/** Adds the trial to the other writes of the raise to `guestWallLevel`, one of which may change the same row. */
export function withGuestTrial(state: ReplicatedState, writes: readonly Write[], dateMs: number): readonly Write[] {
  const stored = state.cluster.get(clusterKey);
  if (stored === undefined || (shareOf(state)?.shard ?? 0) > 0) return writes;
  const cluster = writes.find((write) => write.table === "cluster")?.record ?? stored;
  const record = { ...cluster, guestAccess: { trialUntilMs: dateMs + trialMs } };
  return [...writes.filter(({ table }) => table !== "cluster"), { table: "cluster", key: clusterKey, record }];
}
