/**
 * The only module that parses blixard's own texts. It is for those that come without a phrase: from former daemons,
 * from rows of level 1, from the event log and exports, and from fields that have only a text.
 *
 * A text is read by a pattern that is derived from its present wording. Stored texts outlive a wording: if you change
 * one that `former-texts.test.ts` has, add a pattern for the former one here.
 */

import type { Rights } from "./rights-text.ts";
import { either, flag, sentences, withFlags, withHints } from "../../../base/flagged-text.ts";
import type { Phrase } from "../../../base/phrase.ts";
import { anotherVm, fullName, type WorkloadKind } from "../../../base/workload-name.ts";
import { type Cause, causeTexts } from "./event-wording.ts";
import { phrase, textOf, valueCount, type WordingName } from "./wording.ts";

/** For wordings that vary, or stand inside other texts. The group `v1` is the first value. */
const patterns: Partial<Record<WordingName, RegExp>> = {
  "field-invalid": /^(?:the command is refused: )?field (?<v1>\S+) (?<v2>.*)$/s,
  "no-worker": /\bno worker is registered\b/,
  "image-missing": /\bthere is no image\b/,
  "no-room": /^no worker has room/,
  "no-room-there": /cannot go to worker/,
  "no-room-for-copy": /^no worker can keep a second copy/,
  "lacks-room": /has free only/,
  "disk-without-room": /has \d+ MiB left$/,
  "without-driver": /lacks the driver/,
  "without-pool": /has no pool/,
  "pool-unavailable": /cannot use its pool/,
  "free-in-pool": /MiB in pool/,
  "disk-not-moved": /it was to move .*/s,
  "disk-failed": /^its disk (?:stays )?(?<v1>full|fails), so it restarts from its second copy on worker (?<v2>\S+)$/,
  "loss-start": /--accept-data-loss`(?! is refused)/,
  "round-move-blocked": /^(?<v1>.*); stop it, or choose --if-not-live .*$/s,
  "first-boot-only": /cloud-init reads that only at the first boot/,
  "check-waits": /waiting for/,
  "check-catches-up": /catching up with the lines from before its start/,
  "daemon-silent": /it does not answer$/,
  compacted: /can serve is (?<v3>\d+)/,
  "backup-locked": /^until (?<v1>\S+)$/,
  "vm-moved": /^from (?:worker (?<v2>\S+) \()?(?<v1>[^\s)]+)\)?$/,
  "vm-end": /^(?<v1>[\w-]+)(?:, code (?<v2>-?\d+))?(?:, signal (?<v3>\w+))?(?:, (?<v4>.+))?$/s,
  "user-role-changed": /^(?:(?<v1>.*); )?formerly (?<v2>.*)$/,
};

const placeholder = /@(\d)@/g;
const derived = new Map<WordingName, RegExp>();

/** Returns the present wording as the source of a pattern, with `@1@` in place of the first value, and so on. */
function template(name: WordingName): string {
  const values = Array.from({ length: valueCount(name) }, (_, at) => `@${at + 1}@`);
  return textOf([name, ...values]).replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&");
}

function derive(name: WordingName): RegExp {
  const source = template(name).replaceAll(placeholder, (found, value: string, at: number, all: string) =>
    all.indexOf(found) === at ? `(?<v${value}>.{0,2000}?)` : `\\k<v${value}>`,
  );
  return new RegExp(`^${source}$`, "s");
}

/** Does for a plain text what `matchPhrase` does. A value that the pattern does not read is "". */
export function matchText(text: string, name: WordingName): readonly string[] | undefined {
  if (!derived.has(name)) derived.set(name, derive(name));
  const found = patterns[name]?.exec(text) ?? derived.get(name)?.exec(text);
  if (!found) return undefined;
  return [found[0], ...Array.from({ length: valueCount(name) }, (_, at) => found.groups?.[`v${at + 1}`] ?? "")];
}

export function causeIn(text: string): Cause | undefined {
  return (Object.keys(causeTexts) as Cause[]).find((cause) => textOf(phrase("asked-for", cause)) === text);
}

/** Returns the full name that a workload had before this event, if the event renames it. */
export function renamedFrom({ what, text }: { readonly what: string; readonly text: string }): string | undefined {
  return what === "renamed" ? matchText(text, "vm-renamed")?.[1] : undefined;
}

export interface RecordedRequest {
  /** `applied`: the log itself has carried out the request. */
  readonly outcome: "requested" | "applied" | "done" | "refused" | "failed" | "unknown";
  /** Such as `snapshot monday`, or "". */
  readonly part: string;
  /** Why it was not done, or "". */
  readonly reason: string;
  /** The number of requests that the event stands for. */
  readonly count: number;
}

const requestText =
  /^(?:(?<part>(?:snapshot|file) \S+): )?(?<word>requested|done|failed|outcome unknown|refused)(?: (?<count>\d{1,15}) times)?(?:: (?<reason>.*?)(?: \([A-Z_]+\))?)?$/s;

/**
 * Reads an event of the kind `access`. Before level 10, a request has no text and no outcome. It has the node that was
 * to carry it out, which a request that the log has applied lacks. A text of a later release has an unknown outcome.
 */
export function requestIn(text: string, node: string): RecordedRequest {
  if (text === "") return { outcome: node === "" ? "applied" : "requested", part: "", reason: "", count: 1 };
  const { part = "", word, count = "1", reason = "" } = requestText.exec(text)?.groups ?? { reason: text };
  const outcome = (["requested", "done", "refused", "failed"] as const).find((one) => one === word) ?? "unknown";
  return { outcome, part, reason, count: Number(count) };
}

/** Returns the number of refused requests that an event counts, or 0. */
export function refusalsIn({ kind, text }: { readonly kind: string; readonly text: string }): number {
  if (kind !== "access") return 0;
  const { outcome, count } = requestIn(text, "");
  return outcome === "refused" ? count : 0;
}

/** Reads the text of an event about the role of a user. Only events from level 8 on name the former one. */
export function rightsIn(text: string): { readonly rights: Rights | undefined; readonly former: Rights | undefined } {
  const [, ...values] = matchText(text, "user-role-changed") ?? matchText(text, "user-role") ?? [text, text];
  const [rights, former] = values.map((words) => {
    const [, role, projects] = /^(viewer|operator|admin)(?: of (.+))?$/.exec(words) ?? [];
    return role === undefined ? undefined : { role, projects: projects?.split(", ") ?? [] };
  });
  return { rights, former };
}

const subjects = {
  term: /^term (\d+)$/,
  epoch: /^epoch (\d+)$/,
  shards: /^(\d+) shards?$/,
  region: /^leader in (.+)/,
  keyLimit: /^(\d+) MiB of keys$/,
};

/** Returns the value in the subject of an event about the cluster. Rows store subjects as texts at every level. */
export function subjectValue(subject: string, kind: keyof typeof subjects): string | undefined {
  return subjects[kind].exec(subject)?.[1];
}

/** Puts a title before any message that does not begin with it. */
export const titled = (title: string, message: string): string =>
  message.startsWith(title) ? message : `${title}: ${message}`;

/** The stored failure of a VM ends with the advice of its driver. */
export const withoutLogsAdvice = (failure: string): string => failure.replace(/\. [^.]*vm logs \S+$/, "");

/** The stored failure of a VM may end with the output of its guest. */
export const withoutConsoleLine = (failure: string, instead: string): string =>
  failure.replace(/(?<=last console line: )[^]*/, instead);

/** Quoted text and whole commands keep their flags, because they can be typed as they are. */
const quotedOrFlag =
  /`[^`]*`|"[^"]*"|(?:(?<=: )blixard|apt-get|apt-cache|useradd) [^.;]*|(?<![\w-])--([a-z][a-z\d-]*)/g;

function flagsIn(text: string): Phrase {
  const found = [...text.matchAll(quotedOrFlag)].filter(([, name]) => name !== undefined);
  const starts = [0, ...found.map(({ index, 0: whole }) => index + whole.length)];
  const texts = starts.map((start, at) => text.slice(start, found[at]?.index));
  return withFlags(texts, ...found.map(([, name = ""]) => flag(name)));
}

/** Former daemons give hints after a semicolon. */
export function flagsInMessage(message: string): Phrase {
  const [fact = "", ...hints] = message.split("; ").map(flagsIn);
  return withHints(fact, ...hints);
}

export function flagsInAdvice(advice: string): Phrase {
  const choicesIn = (sentence: string): Phrase => {
    const [first = "", ...others] = sentence.slice(0, -1).split(", or ").map(flagsIn);
    return others.length > 0 && sentence.endsWith(".") ? either(first, ...others) : flagsIn(sentence);
  };
  return sentences(...advice.split(/(?<=\.) (?=[A-Z`])/).map(choicesIn));
}

const short = "[a-z0-9](?:[a-z0-9-]*[a-z0-9])?";
const title = `(?:VM|service|task) ${short}`;
const full = `(?:service/|task/)?${short}`;

/** Where releases up to 0.4.0 name another workload. They also fit a text whose end was cut off. */
const formerPatterns = [
  `(?<=\\b(?:publishes|keeps) (?:tcp|udp) \\S+ for )${title}`,
  `${title}(?= has (?:it on the bridge|it in network|this one))`,
  `(?<=\\bpreempted by )${full}`,
  `(?<=\\b(?:waits until|room when) (?:${full}, )*)${full}(?=(?:, ${full})* made way)`,
];

const workloads = new RegExp(`\\b(?!${anotherVm})(?:(${formerPatterns.join("|")})|${title})`, "g");

/**
 * Masks the workload names that `hides` selects. `isCertain` means that a known wording names another workload at this
 * position. Elsewhere, the match may be an ordinary word, as in "the VM needs".
 */
export function hideWorkloads(text: string, hides: (name: string, isCertain: boolean) => boolean): string {
  return text.replace(workloads, (words, certain: string | undefined) => {
    const [kind = "", name] = words.split(" ");
    const workload = name === undefined ? words : fullName(kind.toLowerCase() as WorkloadKind, name);
    return hides(workload, certain !== undefined) ? anotherVm : words;
  });
}

export interface Enlargement {
  /** What has happened, without the advice. */
  readonly cause: string;
  /** The resize that the advice names, if any. `disk` is absent for the only disk. */
  readonly resize?: { readonly disk: string | undefined; readonly diskMib: number };
}

/** Reads the damages of `layout-wording.ts` about an enlarged file, because the log keeps only their text. */
export function enlargementIn({
  kind,
  detail,
}: {
  readonly kind: string;
  readonly detail: string;
}): Enlargement | undefined {
  if (kind !== "changed" || !/(?:^|; otherwise )another program has enlarged /.test(detail)) return undefined;
  const [cause = "", advice = ""] = detail.split("; the file is left as it is, and ");
  const [, disk, diskMib] = /^`blixard vm resize \S+ (?:--volume (\S+) )?--disk (\d+)`/.exec(advice) ?? [];
  const finding = cause.replace(/ is larger than recorded; .*/, " was larger than recorded");
  return { cause: finding, ...(diskMib !== undefined && { resize: { disk, diskMib: Number(diskMib) } }) };
}
