/**
 * Finds a VM that is placed on a node after the removal of that node. From level 9 on, the specification refuses this
 * (`PlacesOnMembers` in `spec/Members.tla`). Below, the scheduler takes such a node for a worker until its record is
 * removed or its lease expires, so an honest trace may have the step, and it is only a warning.
 */

import { titleOf } from "../../base/workload-name.ts";
import type { TraceLine } from "../../trace/event.ts";

type Apply = Extract<TraceLine, { readonly event: "Apply" }>;

interface Group {
  /** The last entry that any node has applied. */
  index: number;
  members: readonly string[];
  /** By node: the entry that has removed it. */
  readonly removedAt: Map<string, number>;
  /** By uuid. */
  readonly owners: Map<string, string>;
}

export class LatePlacements {
  readonly #groups = new Map<string, Group>();

  /** Takes the next accepted `Apply`. Returns the warnings that it gives. */
  add(line: Apply, nameOf: (node: string) => string): readonly string[] {
    const group: Group = this.#groups.get(line.group) ?? {
      index: 0,
      members: [],
      removedAt: new Map(),
      owners: new Map(),
    };
    this.#groups.set(line.group, group);
    if (line.index <= group.index) return [];
    const isNew = ({ index }: { readonly index: number }): boolean => index > group.index;
    for (const { index, voters, learners, outgoing = [] } of line.configurations.filter(isNew)) {
      const members = [...voters, ...learners, ...outgoing];
      for (const node of group.members) if (!members.includes(node)) group.removedAt.set(node, index);
      group.members = members;
    }
    const warnings: string[] = [];
    for (const { index, vm, uuid, owner, fromDesired, toDesired } of line.vmChanges.filter(isNew)) {
      const isPlaced = fromDesired === "absent" || (group.owners.get(uuid) ?? owner) !== owner;
      const removedAt = group.removedAt.get(owner) ?? Infinity;
      if (isPlaced && removedAt < index)
        warnings.push(`entry ${index} places ${titleOf(vm)} on ${nameOf(owner)}, which entry ${removedAt} has removed`);
      if (toDesired === "absent") group.owners.delete(uuid);
      else group.owners.set(uuid, owner);
    }
    group.index = line.index;
    return warnings;
  }
}
