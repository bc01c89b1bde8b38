/**
 * The setting `allow`: the inbound traffic that reaches a guest. It is a list of rules (`firewall-rule.ts`), or one of
 * the words `none` and `all`. Neither proto3 nor OpenTofu tells an empty list from an absent one, and an absent one
 * must not remove rules. So both extremes have a word.
 */

import { assert } from "../../../../base/assert.ts";
import { UserError } from "../../../../base/errors.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { type Check, isListOf } from "../check-value.ts";
import type { PublishedPort, VmSpec, WorkerRecord } from "../records.ts";
import { type FirewallRule, parseRule, ruleText, subnetText } from "./firewall-rule.ts";
import { isOnUserNetwork, nicsOf } from "./nic.ts";

/** From this level on, VMs can have rules, and workers report whether they can filter. */
export const firewallLevel = 9;
export const ruleLimit = 64;

/** How many UDP peers of a guest can answer at a time, for IPv4 and IPv6 each. */
export const mostAnswers = 262_144;
export const fullAnswers = `it has sent to more than ${mostAnswers} UDP ports within three minutes, so further answers are dropped; allow them with a rule for udp`;

export const allowAll = "all";
export const allowNone = "none";

export type Allow = readonly string[];
type GuestPort = Pick<PublishedPort, "protocol" | "guestPort">;

const isExtreme = (text: unknown): boolean => text === allowAll || text === allowNone;

/** No packet of a client comes from the address 0. Rows of earlier releases may have such a rule. */
function withSender(rule: FirewallRule | string): FirewallRule | string {
  const from = typeof rule === "string" ? undefined : rule.from;
  if (from === undefined || from.value !== 0n || subnetText(from).includes("/")) return rule;
  return `${subnetText(from)} is one address; write from=${subnetText(from)}/0 for all addresses`;
}

/** Returns a rule or a word as rows store it. Throws `INVALID_ARGUMENT` for any other text. */
export function storedRule(text: string): string {
  const word = text.trim().toLowerCase();
  if (isExtreme(word)) return word;
  const rule = withSender(parseRule(text));
  if (typeof rule !== "string") return ruleText(rule);
  throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 100))} is not a firewall rule: ${rule}`, {
    next: "Examples: tcp:443, udp:5000-5099, tcp:22,from=10.0.0.0/24, ping, none.",
  });
}

/** The order of rules means nothing, so rows have them sorted, and each once. */
export function copyOfAllow(allow: Allow): Allow {
  return [...new Set(allow)].sort();
}

const areRules = isListOf((text) => {
  const rule = typeof text === "string" ? parseRule(text) : "";
  const isStored = isExtreme(text) || (typeof rule !== "string" && ruleText(rule) === text);
  return isStored ? null : "must have only firewall rules, such as tcp:443";
}, ruleLimit);

export const isAllow: Check = (value) => {
  const problem = areRules(value);
  if (problem !== null) return problem;
  const word = (value as Allow).find(isExtreme);
  return word === undefined || copyOfAllow(value as Allow).length === 1 ? null : `cannot have rules beside ${word}`;
};

/** Returns whether the setting closes anything. */
export function isFiltered(allow: Allow | undefined): allow is Allow {
  return allow !== undefined && allow.length > 0 && !allow.includes(allowAll);
}

export function rulesIn(allow: Allow): readonly FirewallRule[] {
  return allow
    .filter((text) => !isExtreme(text))
    .map((text) => {
      const rule = parseRule(text);
      assert(typeof rule !== "string", "the state has only valid firewall rules");
      return rule;
    });
}

function rulesFor(allow: Allow, { protocol, guestPort }: GuestPort): readonly FirewallRule[] {
  return rulesIn(allow).filter(
    ({ traffic }) => traffic.kind === protocol && traffic.first <= guestPort && guestPort <= traffic.last,
  );
}

/** A proxy forwards a published port and hides the client, so only a rule for every sender opens it. */
export function opensPort(allow: Allow | undefined, port: GuestPort): boolean {
  return !isFiltered(allow) || rulesFor(allow, port).some(({ from }) => from === undefined);
}

/** Returns the published ports that no rule opens. */
export function closedPorts({ allow, publish = [] }: Pick<VmSpec, "allow" | "publish">): readonly PublishedPort[] {
  return publish.filter((port) => !opensPort(allow, port));
}

/** Says of each published port that no rule opens that it is closed. */
export function closedPortNotes(spec: Pick<VmSpec, "allow" | "publish">): readonly string[] {
  return closedPorts(spec).map(
    ({ protocol, port, guestPort }) =>
      `the published port ${port} is closed, because no firewall rule allows ${protocol}:${guestPort}`,
  );
}

/** Checks the rules together with the driver and the published ports. */
export function firewallProblem(spec: VmSpec): string | null {
  const { allow, driver } = spec;
  if (!isFiltered(allow)) return null;
  if (driver !== "qemu") return `cannot have firewall rules with the driver ${driver}`;
  const port = closedPorts(spec).find((one) => rulesFor(allow, one).length > 0);
  if (port === undefined) return null;
  const name = `${port.protocol}:${port.guestPort}`;
  return `cannot limit ${name} with from=, because it is published, and the proxy of a published port hides the client`;
}

/** Returns whether the kernel of the worker must filter for the VM. On the user network, QEMU does that. */
function needsKernelFilter(spec: VmSpec): boolean {
  return isFiltered(spec.allow) && !nicsOf(spec).every(isOnUserNetwork);
}

/** Returns why the worker cannot enforce the rules of the VM, or null. The text follows the name of the worker. */
export function firewallMissing({ qemu }: WorkerRecord, spec: VmSpec): Phrase | null {
  if (!needsKernelFilter(spec)) return null;
  const problem = qemu?.firewall === undefined ? "it has not reported that it can" : qemu.firewall.problem;
  return problem === undefined ? null : phrase("without-firewall", problem);
}
