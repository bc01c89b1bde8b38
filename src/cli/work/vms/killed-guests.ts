/** Finds the guests that the end of a lease would kill instead of freezing them, for `cluster upgrade`. */

import { groupBy } from "../../../base/lists.ts";
import { inParallel } from "../../../base/serial-queue.ts";
import type { DaemonSession } from "../../../client/session/daemon-session.ts";
import { detailsIn } from "../../../client/vms/vm-details.ts";
import { listWorkloads } from "../../../client/vms/workload-list.ts";
import { freezeDefaultLevel } from "../../../core/state-machine/model/level.ts";
import { fallBack } from "../../../base/os/expected-errors.ts";
import type { VmView } from "../../../transport/messages.generated.ts";

export interface KilledGuests {
  /** Whether the setting of the cluster kills all guests. Otherwise only their workers know which ones are killed. */
  readonly isBySetting: boolean;
  readonly killed: readonly string[];
  /** The VMs whose worker has not said what happens to them. */
  readonly unknown: readonly string[];
}

interface Details {
  readonly failover?: string;
  readonly onLeaseLoss?: string;
}

const workersAtOnce = 8;
const mostNamed = 10;

/** A pinned VM has no deadline. */
function mayHaveDeadline(vm: VmView): boolean {
  return (
    ["running", "paused", "frozen", "unknown"].includes(vm.observed) && detailsIn<Details>(vm)?.failover !== "never"
  );
}

export async function killedGuests(daemon: DaemonSession): Promise<KilledGuests> {
  const vms = (await listWorkloads(daemon, "vm", false)).vms.filter(mayHaveDeadline);
  // The setting needs a quorum, for which the command should not wait without need.
  if (vms.length === 0) return { isBySetting: false, killed: [], unknown: [] };
  const names = vms.map(({ name }) => name);
  const { onLeaseLoss } = await daemon.read((client, options) => client.cluster.getFailover({}, options));
  if (onLeaseLoss !== "freeze") return { isBySetting: true, killed: names, unknown: [] };
  const fates = new Map<string, string | undefined>();
  await inParallel(groupBy(vms, ({ ownerId }) => ownerId).values(), workersAtOnce, async (ofWorker) => {
    for (const { name } of ofWorker) {
      const vm = await statusOf(daemon, name);
      // The worker does not answer, and each further status would wait for it again.
      if (vm === null || (vm.pid === 0 && mayHaveDeadline(vm))) return;
      fates.set(name, detailsIn<Details>(vm)?.onLeaseLoss);
    }
  });
  return {
    isBySetting: false,
    killed: names.filter((name) => fates.get(name) === "kill"),
    unknown: names.filter((name) => !fates.has(name)),
  };
}

function statusOf(daemon: DaemonSession, name: string): Promise<VmView | null> {
  return daemon
    .read(async (client, options) => (await client.vm.get({ name, read: { consistent: false } }, options)).vm)
    .catch(fallBack(null, "UserError"));
}

function listed(names: readonly string[]): string {
  const more = names.length > mostNamed ? ` and ${names.length - mostNamed} more, which --json lists` : "";
  return `${names.slice(0, mostNamed).join(", ")}${more}`;
}

export function killedGuestNotes({ isBySetting, killed, unknown }: KilledGuests, level: number): readonly string[] {
  const notes: string[] = [];
  if (killed.length > 0)
    notes.push(
      `the end of a lease kills these VMs instead of freezing them: ${listed(killed)}. ${remedy(isBySetting, level)}`,
    );
  if (unknown.length > 0)
    notes.push(
      `their workers have not said whether the end of a lease kills these VMs: ${listed(unknown)}. Ask again when \`blixard worker list\` shows them as healthy`,
    );
  return notes;
}

function remedy(isBySetting: boolean, level: number): string {
  if (!isBySetting) return "Restart each, or migrate it live; `blixard vm status` has the reason";
  const step =
    level < freezeDefaultLevel
      ? `level ${freezeDefaultLevel} changes that, unless an admin has chosen it`
      : "`blixard cluster failover --on-lease-loss freeze` changes that";
  return `The cluster is set to kill; ${step}. Then restart each VM, or migrate it live`;
}
