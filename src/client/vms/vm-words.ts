/** Plain words for the terms that records and events of workloads store. JSON keeps the terms. */

import type { Placement, VmExit } from "../../core/state-machine/model/records.ts";
import { exitText, parsed } from "./vm-details.ts";
import type { Phrase } from "../../base/phrase.ts";
import { inOwnWords, inStandardWords, matchPhrase, received } from "../../core/state-machine/texts/phrase-match.ts";
import type { ClusterEvent } from "../../transport/messages.generated.ts";
import { causeIn, requestIn } from "../../core/state-machine/texts/former-texts.ts";

const endings: Readonly<Record<VmExit["how"], string>> = {
  exited: "its program has exited",
  "timed-out": "its time limit has passed",
  "guest-shutdown": "the guest has shut down",
  "guest-reset": "the guest has asked for a reboot",
  "host-stop": "it was asked to stop",
  "host-kill": "it was powered off",
  signal: "a signal has ended it",
  "boot-timeout": "it has not booted in time",
  "lease-expired": "the lease of its worker has ended",
  crash: "it has crashed",
  unknown: "the reason is not known",
};

const choices: Readonly<Record<Placement["strategy"], string>> = {
  manual: "chosen by a user",
  "most-available": "chosen for its free memory",
  "bin-pack": "chosen to fill one worker after the other",
  "round-robin": "chosen by round robin",
  spread: "chosen to keep similar VMs apart",
  locality: "chosen with a preference for a label",
};

/** Says how a workload has ended. Returns undefined for a kind of end that this release does not know. */
export function endingText(how: string, code = 0, signal = ""): string | undefined {
  if (!Object.hasOwn(endings, how)) return undefined;
  // The worker itself sends the signal that ends a workload on request.
  const isAsked = how === "host-stop" || how === "host-kill";
  const details = [code !== 0 && `code ${code}`, signal !== "" && !isAsked && `signal ${signal}`];
  return [endings[how as VmExit["how"]], ...details].filter(Boolean).join(", ");
}

/** `exit` is the JSON of a view. Returns null if the workload has not ended. */
export function exitWords(exit: string): string | null {
  const ended = parsed<VmExit>(exit);
  return ended && (endingText(ended.how, ended.code ?? 0, ended.signal ?? "") ?? exitText(exit));
}

/** Says why a worker was chosen. A failover to the replica is recorded as `manual`, like a user's choice. */
export function choiceText(strategy: string, hasDisk: boolean): string {
  if (strategy === "manual" && hasDisk) return `${choices.manual}, or because it already had a copy of the disk`;
  return Object.hasOwn(choices, strategy) ? choices[strategy as Placement["strategy"]] : `chosen by ${strategy}`;
}

/** On the wire, this text keeps the words by which release 0.4.0 hides the names of other projects. */
const preemptionWording = {
  "waits-for-preemption": (...vms: string[]) => `waits for the preemption of ${vms.join(", ")}`,
};

/** Says why a workload waits, from the details of its view. */
export function waitingWords(
  details: { readonly waiting?: string; readonly waitingPhrase?: string } | null,
): string | undefined {
  return details?.waiting && inOwnWords(details.waiting, details.waitingPhrase, preemptionWording);
}

/** Returns the details of an event about a workload, such as `placed by manual, wanted running`, in plain words. */
export function eventWords(text: string, phrase: Phrase | string | undefined): string {
  const said = received(text, phrase);
  const [, strategy, desired] = matchPhrase(said, "vm-placed") ?? [];
  if (strategy !== undefined)
    return `its worker was ${choiceText(strategy, false)}; it should ${desired === "running" ? "run" : `stay ${desired}`}`;
  const [, how = "", code, signal, reason] = matchPhrase(said, "vm-end") ?? [];
  const ending = endingText(how, Number(code), signal);
  // If there is a reason, it replaces the generic text.
  return inStandardWords(ending === undefined ? text : reason || ending, phrase || storedPhrase(text));
}

/** Returns the details of any event in the terms of the glossary. */
export function standardDetails(
  event: Pick<ClusterEvent, "kind" | "text" | "phrase"> & Partial<Pick<ClusterEvent, "nodeId">>,
): string {
  const { kind, text, phrase, nodeId = "" } = event;
  if (kind === "access" && text === "" && requestIn(text, nodeId).outcome === "requested") return "requested";
  if (kind !== "vm" && kind !== "service" && kind !== "task") return inStandardWords(text, phrase);
  // `eventWords` would drop the code and the signal of an end that has a reason, and any text around it.
  const [whole, , , , reason] = matchPhrase(received(text, phrase), "vm-placed", "vm-end") ?? [];
  return whole === text && !reason ? eventWords(text, phrase) : inStandardWords(text, phrase || storedPhrase(text));
}

/** Recovers the phrase of a workload's event from its text, which is all that the event log and exports keep. */
function storedPhrase(text: string): Phrase | undefined {
  const cause = causeIn(text);
  if (cause !== undefined) return ["asked-for", cause];
  for (const name of ["copy-placed", "copy-brought", "disk-brought", "disk-failed"] as const) {
    const [whole, ...values] = matchPhrase(text, name) ?? [];
    if (whole !== undefined) return [name, ...values];
  }
  return undefined;
}
