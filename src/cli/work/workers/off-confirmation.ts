/** Lets the operator confirm that the machine of a worker is off. */

import { UserError } from "../../../base/errors.ts";
import type { DaemonSession } from "../../../client/session/daemon-session.ts";
import { confirmByTyping, type ConfirmFlags, inCluster } from "../../terminal/confirm.ts";
import { listWorkloads } from "../../../client/vms/workload-list.ts";

/** Maximum number of pinned VMs that a question or a note names. The others are counted. */
const mostNamed = 20;

/**
 * Asks the operator to type the worker's name, unless `--confirm` or `--yes` is given. `--yes` alone does not release
 * pinned VMs: no lease ends them, and a script may pass `--yes` every time.
 */
export async function confirmOff(
  daemon: DaemonSession,
  node: string,
  flags: ConfirmFlags & { readonly confirm: string | undefined },
): Promise<{ readonly releasesBound?: true; readonly notes: readonly string[] }> {
  if (flags.confirm !== undefined && flags.confirm !== node)
    throw new UserError("INVALID_ARGUMENT", `--confirm names ${flags.confirm}, not ${node}`, {
      next: "Nothing was changed. Give the same name twice.",
    });
  // Without a terminal the question is refused, and no daemon needs to be asked.
  const pinned = flags.yes || flags.confirm !== undefined || process.stdin.isTTY ? await pinnedVms(daemon, node) : "";
  if (flags.confirm === undefined && flags.yes) {
    const stay = `these VMs are pinned to ${node} and stay: ${pinned}. To let them leave, add --confirm ${node}`;
    return { notes: pinned === "" ? [] : [stay] };
  }
  const leave = pinned === "" ? "" : ` These VMs are pinned to it, and no lease ends them: ${pinned}.`;
  if (flags.confirm === undefined) await confirmByTyping(node, inCluster(flags, `${offMeaning(node)}${leave}`));
  const released = `these pinned VMs may now fail over: ${pinned}. One with a disk waits for \`blixard vm start NAME --accept-data-loss\``;
  return { releasesBound: true, notes: pinned === "" ? [] : [released] };
}

/** Returns the pinned VMs of the worker as text, each with its state. */
async function pinnedVms(daemon: DaemonSession, node: string): Promise<string> {
  const { vms } = await listWorkloads(daemon, "vm", true);
  const pinned = vms
    .filter(({ ownerId, ownerName }) => ownerId === node || ownerName === node)
    .filter(({ details }) => (JSON.parse(details || "{}") as { failover?: string }).failover === "never")
    .map(({ name, desired }) => `${name} (should be ${desired})`);
  const more = pinned.length - mostNamed;
  return `${pinned.slice(0, mostNamed).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}

/** Explains the consequences of the statement that a machine is off. */
function offMeaning(node: string): string {
  return `The VMs of ${node} that have no disk are started elsewhere at once. If the machine still runs them, they run twice and can damage data that they share. Only your statement prevents this.`;
}
