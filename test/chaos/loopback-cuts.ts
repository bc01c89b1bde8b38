/**
 * Cuts links between daemons on one loopback interface, and leaves those of clients alone. Each daemon runs with a
 * group id of its own, by which the packet filter knows its connections. Use it only in a network namespace of the
 * test.
 */

import { execFileSync } from "node:child_process";

import { missingProgram } from "../optional-programs.ts";
import type { TestNode } from "../system/support/test-node.ts";

const groupOf = ({ name }: TestNode): number => 61_000 + Number(name.slice(1));
const portOf = ({ address }: TestNode): string => address.slice(address.lastIndexOf(":") + 1);

export const canCutLinks = (): boolean => missingProgram("nft", "setpriv") === null;

/** Returns the command prefix for the daemon of a node whose name is `n` and a number. */
export function withOwnGroup(node: TestNode): readonly string[] {
  return ["setpriv", `--regid=${groupOf(node)}`, "--clear-groups"];
}

/** Replaces all cuts by those between `node` and each of `others`. */
export function cutLinks(node: TestNode, others: readonly TestNode[]): void {
  const drop = (from: TestNode, to: TestNode): string => `meta skgid ${groupOf(from)} tcp dport ${portOf(to)} drop;`;
  loadRules(others.flatMap((other) => [drop(node, other), drop(other, node)]));
}

export function repairLinks(): void {
  loadRules([]);
}

function loadRules(rules: readonly string[]): void {
  const input = `
    table ip cuts
    delete table ip cuts
    table ip cuts {
      chain output { type filter hook output priority 0; ${rules.join(" ")} }
    }`;
  execFileSync("nft", ["-f", "-"], { input });
}
