/** Says why a node does not use KVM, and what follows from that. */

import type { WithoutKvm } from "../../../transport/messages.generated.ts";
import type { Cell } from "../table.ts";

const consequence = "guests are emulated and many times slower";

export function kvmFields(why: WithoutKvm | null): readonly (readonly [string, Cell])[] {
  if (why === null) return [];
  return [
    ["kvm", { text: `not used, so ${consequence}: ${why.reason}`, tone: "warning" }],
    ["to use kvm", why.next],
  ];
}

export function kvmNotes(worker: string, why: WithoutKvm | null): readonly string[] {
  return why === null ? [] : [`${worker} does not use KVM, so ${consequence}: ${why.reason}`, why.next];
}
