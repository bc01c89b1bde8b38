/** Says why a node does not use KVM, and what follows from that. */

import { reportsEmulation } from "../../../machine/texts/former-texts.ts";
import type { DriverStatus, WithoutKvm, WorkerResponse } from "../../../transport/messages.generated.ts";
import type { Cell } from "../table.ts";

const consequence = "guests are emulated and many times slower";

/** Daemons of earlier releases report only that they emulate. */
const unknownReason: WithoutKvm = {
  code: "unknown",
  reason: "the daemon is too old to say why",
  next: "Check that the processor has the flag vmx or svm, and that the daemon can open /dev/kvm.",
};

export function driverWithoutKvm({ available, detail, withoutKvm }: DriverStatus): WithoutKvm | null {
  return withoutKvm ?? (available && reportsEmulation(detail) ? unknownReason : null);
}

export function workerWithoutKvm({ worker, withoutKvm }: WorkerResponse): WithoutKvm | null {
  return withoutKvm ?? (worker?.qemu?.accelerator === "tcg" ? unknownReason : null);
}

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
