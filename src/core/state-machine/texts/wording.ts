/**
 * The texts of refusals, events and placements. A decision returns the name of a wording and its values; the text is
 * built when it is shown. From level 2 on, rows store the name and the values. So the state of all nodes is the same,
 * even if their versions show different texts, and a better text changes no row.
 *
 * At level 1, rows store the text itself, which must stay as the first release wrote it. If you change a wording here,
 * copy the former one to `firstWordings`. Rows keep names and values forever: never remove a wording, and never change
 * the meaning of its values.
 *
 * Workloads are given by their full names (`service/web`). Add a wording that names a second one to `otherWorkloads`.
 */

import { present } from "../../../base/assert.ts";
import { flaggedText, type FlagNames, isFlagged } from "../../../base/flagged-text.ts";
import { phraseField } from "../../../base/phrase.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { credentialWordings } from "./credential-wording.ts";
import { eventWordings } from "./event-wording.ts";
import { maintenanceWordings } from "./maintenance-wording.ts";
import { placementWordings } from "./placement-wording.ts";
import { processorWordings } from "./processor-wording.ts";
import { refusalWordings } from "./refusal-wording.ts";
import { settingsWordings } from "./settings-wording.ts";
import { traceWordings } from "./trace-wording.ts";
import { networkWordings } from "./network-wording.ts";
import { backupWordings } from "./backup-wording.ts";
import { volumeWordings } from "./volume-wording.ts";
import { copyGuardWordings } from "./copy-guard-wording.ts";
import type { Phrase, Text, Value, Wording } from "./phrase.ts";
import { poolWordings } from "./pool-wording.ts";
import { projectWordings } from "./project-wording.ts";
import { shardWordings } from "./shard-wording.ts";
import { cephWordings } from "./ceph-wording.ts";
import { answerWordings } from "./answer-wording.ts";
import { type ErrorCode, type GivenDetails, UserError } from "../../../base/errors.ts";
import { validationWordings } from "./validation-wording.ts";
import { standardWordings } from "./standard-wording.ts";

const wordings = {
  ...refusalWordings,
  ...placementWordings,
  ...eventWordings,
  ...networkWordings,
  ...volumeWordings,
  ...copyGuardWordings,
  ...credentialWordings,
  ...settingsWordings,
  ...traceWordings,
  ...backupWordings,
  ...validationWordings,
  ...maintenanceWordings,
  ...processorWordings,
  ...projectWordings,
  ...poolWordings,
  ...cephWordings,
  ...shardWordings,
  ...answerWordings,
};

/** Wordings of the first release that differ from the present ones, for clusters at level 1. Never change them. */
const firstWordings: Readonly<Record<string, Wording | undefined>> = {
  "session-displaced": (client: string) =>
    `session ${client} was displaced by newer ones; whether the request was applied before is not known any more`,
  "request-forgotten": (client: string, sequence: number) =>
    `session ${client} has forgotten request ${sequence}; whether the request was applied before is not known any more`,
  "token-exists": (tokenId: string) => `token ${tokenId} is there already`,
  "token-missing": (tokenId: string) => `there is no join token ${tokenId}`,
  "token-expired": (tokenId: string) => `join token ${tokenId} has expired`,
  "worker-in-use": (worker: string, node: string, workloads: string) =>
    `worker ${worker} (${node}) holds ${workloads}; delete them first`,
  "image-exists": (image: string, digest: string) => `the image ${image} is there with other content, sha256:${digest}`,
  "image-without-content": (image: string) => `the image ${image} has no content in the catalogue to be named by`,
  "vm-exists-in-deletion": (vm: string) =>
    `${titleOf(vm)} is there and is being deleted; its name is free when its worker has done so`,
  "vm-changed-since-end": (vm: string) => `${titleOf(vm)} is not what it was when it ended`,
  "vm-not-running": (vm: string, action: string) => `${titleOf(vm)} does not run and cannot be ${action}`,
  "vm-without-memory": (vm: string, observed: string, desired: string) =>
    `${titleOf(vm)} is ${observed}, wanted ${desired}: only one that runs has a memory to move`,
  "key-exists": (key: string, version: number) => `${key} is already there, at version ${version}`,
  "key-missing": (key: string) => `${key} is not there`,
  "vm-exists": (vm: string) => `${titleOf(vm)} is there`,
  "too-small": (cpus: number, memoryMib: number, neededCpus: number, neededMib: number) =>
    `offers ${cpus} cpus and ${memoryMib} MiB memory in all, and the VM needs ${neededCpus} and ${neededMib} MiB`,
  "worker-offer": (
    cpus: number,
    memoryMib: number,
    diskMib: number,
    drivers: string,
    labels: string | null,
    bridges: string | null,
  ) =>
    `${cpus} CPUs, ${memoryMib} MiB memory, ${diskMib} MiB disk, drivers ${drivers}${labels === null ? "" : `, labels ${labels}`}${bridges === null ? "" : `, bridges ${bridges}`}`,
  "live-move-failed": (worker: string, why: string) =>
    `it was to move with its memory to worker ${worker} and stays: ${why}`,
  "vm-moved": (node: string) => `from ${node}`,
  "worker-failed-paused": () => "its worker failed while it was paused",
  "worker-failed-last-attempt": () => "its worker failed, and it has no attempt left",
};

type Wordings = typeof wordings;
export type WordingName = keyof Wordings;
/** The wordings that a front end has in place of those of the daemon. */
export type OwnWordings = { readonly [N in WordingName]?: (...values: Parameters<Wordings[N]>) => Text };
/** The values of a wording. A phrase is accepted wherever a text is. */
export type ValuesOf<N extends WordingName> = OrPhrases<Parameters<Wordings[N]>>;
type OrPhrases<Values extends readonly unknown[]> = { [At in keyof Values]: OrPhrase<Values[At]> };
type OrPhrase<V> = string extends V ? V | Phrase : V;

/** Where a phrase names other workloads than the one that it is about. Users of projects see only their own there. */
export const otherWorkloads: Readonly<Partial<Record<WordingName, number | "all">>> = {
  "port-taken": 4,
  "port-kept": 2,
  "address-taken": 3,
  "address-in-network-taken": 3,
  "port-in-cluster-taken": 3,
  preempted: 1,
  "preempted-without-place": 1,
  "waits-for-preemption": "all",
  "room-after-preemption": "all",
};

/**
 * Makes a phrase: `phrase("vm-missing", "web")`. Returns the list of arguments itself, because a list that is made by
 * spreading takes three times the memory.
 */
export function phrase<N extends WordingName>(...phrase: readonly [name: N, ...values: ValuesOf<N>]): Phrase {
  return phrase as readonly Value[] as Phrase;
}

export function isWording(name: unknown): boolean {
  return typeof name === "string" && Object.hasOwn(wordings, name);
}

/** Returns whether this release can word a phrase that it has received. */
export function isKnown(said: Phrase): boolean {
  const hasWording = (value: Value): boolean =>
    !Array.isArray(value) || ((isWording(value[0]) || isFlagged(value as Phrase)) && value.every(hasWording));
  try {
    return hasWording(said) && typeof textOf(said) === "string";
  } catch {
    // A value has another type than its wording takes.
    return false;
  }
}

/** Returns the number of values that a wording takes, without a rest parameter. */
export const valueCount = (name: WordingName): number => wordings[name].length;

/** Returns an error that has the text of a phrase, and the phrase beside it. */
export function phrasedError(code: ErrorCode, said: Phrase, details: GivenDetails = {}): UserError {
  return new UserError(code, textOf(said), details, said);
}

/** Returns whether a phrase names a second workload, at any depth. */
export function namesOthers(text: Value | undefined): text is Phrase {
  return Array.isArray(text) && (text[0] in otherWorkloads || text.some(namesOthers));
}

export type Worded<Key extends string> = Record<Key, string> & Partial<Record<`${Key}Phrase`, string>>;

/**
 * Returns a field of an answer, with its phrase if a reader needs that: the wall between projects hides the name of a
 * second workload, and the web console makes a sentence of a wait.
 */
export function worded<Key extends string>(key: Key, text: Text, level: number): Worded<Key> {
  const isNeeded = typeof text !== "string" && (text[0] === "waits-for" || namesOthers(text));
  const beside = level > 1 && isNeeded && { [`${key}Phrase`]: phraseField(text) };
  return { [key]: standardText(text, level), ...beside } as Worded<Key>;
}

/** Returns the form of a text that rows of a cluster at `level` store. */
export function storedText(text: Text, level: number): Text {
  return level === 1 ? textOf(text, level) : text;
}

/** Returns a reason for a status or a plan, which no release parses. Rows of level 1 store it in the first wording. */
export function standardText(text: Text, level = Infinity): string {
  return textOf(text, level, level === 1 ? undefined : standardWordings);
}

/** Returns the text as a cluster at `level` shows it. Without `names`, its flags are those of the command line. */
export function textOf(text: Text, level = Infinity, own?: OwnWordings, names?: FlagNames): string {
  if (typeof text === "string") return text;
  const word = (inner: Phrase): string => textOf(inner, level, own, names);
  if (isFlagged(text)) return flaggedText(text, names, word);
  const [name, ...values] = text;
  const wording =
    own?.[name as WordingName] ??
    (level === 1 ? firstWordings[name] : undefined) ??
    (wordings as Readonly<Record<string, Wording>>)[name];
  const known = present(wording, "a wording is never removed") as (
    ...values: readonly (string | number | null)[]
  ) => Text;
  const texts = values.map((value) => (typeof value === "object" && value !== null ? word(value) : value));
  return flaggedText(known(...texts), names);
}
