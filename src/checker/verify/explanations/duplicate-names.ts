import { TraceFault } from "../../../trace/fault.ts";
import { isShard } from "../../../trace/group-names.ts";
import type { PlacedLine } from "../../../trace/reading/reader.ts";

/**
 * Detects a header with the name of another node, which would lead to a verdict about the wrong node. A new machine may
 * have the name of a dead one that is still a member. So it is an error only if both nodes write lines while both are
 * members.
 */
export class DuplicateNames {
  readonly #names = new Map<string, string>();
  /** By name: the nodes with this name that are members at the same time. */
  readonly #together = new Map<string, ReadonlySet<string>>();
  /** By name: the node that has written a line since several members have had this name. */
  readonly #writer = new Map<string, string>();

  /** `members` are the members of the cluster at the point where these traces begin. */
  constructor(nodes: readonly { readonly node: string; readonly name: string }[], members: readonly string[] = []) {
    for (const { node, name } of nodes)
      if (nodes.some((other) => other.node !== node && other.name === name)) this.#names.set(node, name);
    this.#setMembers(members);
  }

  check({ line, file, number }: PlacedLine): void {
    if (this.#names.size === 0) return;
    if ("voters" in line && !isShard(line.group))
      this.#setMembers([...line.voters, ...("learners" in line ? line.learners : [])]);
    const name = this.#names.get(line.node) ?? "";
    if (this.#together.get(name)?.has(line.node) !== true) return;
    const other = this.#writer.get(name) ?? line.node;
    this.#writer.set(name, line.node);
    if (other === line.node) return;
    const what = `nodes ${other} and ${line.node} are members at the same time, and the headers of both have the name ${name}`;
    const next = `Look for a header that was changed. If both nodes really have this name, add --lost ${other}.`;
    throw new TraceFault("TRACE_INVALID", file, number, what, next);
  }

  #setMembers(members: readonly string[]): void {
    this.#together.clear();
    for (const name of new Set(this.#names.values())) {
      const sharing = members.filter((node) => this.#names.get(node) === name);
      if (sharing.length > 1) this.#together.set(name, new Set(sharing));
      else this.#writer.delete(name);
    }
  }
}
