/** Planted mistakes about replicas. `Replicas.tla` is checked with the same ones. */

import { apply } from "../../../src/core/state-machine/apply.ts";
import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import { copyKey } from "../../../src/core/state-machine/model/disks/volume-record.ts";
import { copyInSync, replicaOf } from "../../../src/core/state-machine/state/query.ts";
import type { Store } from "../../../src/core/state-machine/state/state.ts";
import { commandOf, periodicallyOnLeader } from "../../../src/sim/planted/reservations.ts";
import type { VmEffect } from "../../../src/core/worker/vms/event.ts";
import { type Mistake, name, uuid, withoutCommand } from "./replicas.ts";

const exclusionIn = (effect: VmEffect) =>
  effect.kind === "submit" && effect.command.kind === "volume-exclude" ? effect.command : undefined;
const isForStart = (effect: VmEffect) => exclusionIn(effect)?.reason === "the VM starts";

/** Changes the row of the replica before a command is applied. */
function changingCopy(change: (command: Command | undefined) => object | false): Mistake {
  return {
    apply: () => (state, entry) => {
      const copy = replicaOf(state, uuid);
      const changed = change(commandOf(entry));
      if (copy !== undefined && changed) (state as Store).copies.set(copyKey(uuid, copy.node), { ...copy, ...changed });
      return apply(state, entry);
    },
  };
}

/** `rejectedAt` is the line at which `verify` finds the mistake, if a trace shows it. */
export const copyMistakes: Record<string, Mistake & { readonly rejectedAt?: string }> = {
  "the guest continues before the exclusion": {
    vmEffects: ({ host }, effects) => {
      if (effects.some(exclusionIn)) host.links.unlink(uuid);
      return effects;
    },
  },
  "the owner trusts its view of the record": {
    rejectedAt: "UnlinkCopy",
    vmEffects: ({ id, groupMember }, effects) =>
      effects.map((it) =>
        exclusionIn(it) && !isForStart(it) && !copyInSync(groupMember!.state, { uuid }) ? withoutCommand(it, id) : it,
      ),
  },
  "a late report counts": {
    rejectedAt: "Apply",
    ...changingCopy((command) => command?.kind === "volume-in-sync" && { sinceIndex: command.since }),
  },
  "a copy that is behind takes over": {
    rejectedAt: "Apply",
    ...periodicallyOnLeader((_node, state, submit) => {
      const vm = state.vms.get(name);
      if (vm !== undefined && state.leases.get(vm.owner)?.held === false)
        submit({ kind: "vm-reassign", name, uuid, from: vm.owner, generation: vm.generation });
    }),
    ...changingCopy((command) => command?.kind === "vm-reassign" && { state: "in-sync" }),
  },
  "a VM starts without an exclusion": {
    rejectedAt: "OpenDisk",
    vmEffects: ({ id }, effects) => effects.map((it) => (isForStart(it) ? withoutCommand(it, id) : it)),
  },
  "a copy is reported before it is durable": { links: "not-synced" },
  "QEMU connects again": { links: "reconnected" },
  "the bitmap begins with the exclusion": { links: "marked-from-exclusion" },
  "the worker of the copy does not end the former link": { links: "not-ended" },
  "the copy stays in sync after any end": { links: "any-end-is-orderly" },
  "a guest runs before it is linked": { links: "runs-before-link" },
};

const isExcludedInMove = (state: Store): boolean => state.vms.get(name)?.migration?.copy !== undefined;

/** Planted mistakes in live migrations. `ReplicaMoves.tla` is checked with the same ones. */
export const moveMistakes: typeof copyMistakes = {
  "the guest continues before it is linked": { links: "arrives-unlinked" },
  "the copy was excluded during the move": {
    apply: () => (state, entry) => {
      const isIgnored = commandOf(entry)?.kind === "volume-exclude" && isExcludedInMove(state as Store);
      const copy = replicaOf(state, uuid);
      const applied = apply(state, entry);
      if (isIgnored && copy !== undefined) (state as Store).copies.set(copyKey(uuid, copy.node), copy);
      return applied;
    },
  },
  "the source continues after a timeout": {
    vmEffects: ({ host }, effects) => {
      const givesUp = effects.some((it) => it.kind === "submit" && it.command.kind === "vm-keep");
      const process = host.processes.get(uuid);
      if (givesUp && process?.isSuspended === true && process.pause.has("leaving")) host.resume(uuid);
      return effects;
    },
  },
};

export function endangersData(problems: readonly string[]): boolean {
  return problems.some((text) => /lost data|may still write/.test(text));
}
