/**
 * Removes the names of foreign workloads from the answers and refusals that a user of projects gets. The state of the
 * user's own VM can name them: a port is taken by one, or the VM was preempted by one.
 */

import { UserError } from "../../../base/errors.ts";
import { fullName, type WorkloadKind } from "../../../base/workload-name.ts";
import { MissingVm } from "./missing-vm.ts";
import type { ProjectScope } from "./project-scope.ts";

type Scope = Pick<ProjectScope, "hasName" | "isForeign">;

export const anotherVm = "a workload of another project";

const name = "[a-z0-9](?:[a-z0-9-]*[a-z0-9])?";
const full = `(?:service/|task/)?${name}`;
const title = `(?:VM|service|task) ${name}`;

/**
 * The places at which wordings name a second workload. Stored texts outlive it, so there every name is removed that is
 * not the user's own.
 */
const places = new RegExp(
  [
    `(?<=\\b(?:publishes|keeps) (?:tcp|udp) \\S+ for )${title}`,
    `${title}(?= has (?:it on the bridge|it in network|this one))`,
    `(?<=\\bpreempted by )${full}`,
    `(?<=\\b(?:waits until|room when) (?:${full}, )*)${full}(?=(?:, ${full})* made way)`,
  ].join("|"),
  "g",
);
/** In all other places, only a workload that exists can be told from an ordinary word. */
const titles = new RegExp(`\\b${title}`, "g");
/** Tells without parsing that a text of JSON has nothing to remove. */
const mayName = /\b(?:VM|service|task) |preempt|made way/;

/** Fields with the settings of a VM. They have the user's own text, which must return as it was sent. */
const settings: ReadonlySet<string> = new Set([
  "spec",
  "settings",
  "nextSettings",
  "description",
  "cloudInit",
  "sshKeys",
  "healthCheck",
  "differences",
  "further",
]);

function workloadIn(words: string): string {
  const [kind = "", short] = words.split(" ");
  return short === undefined ? words : fullName(kind.toLowerCase() as WorkloadKind, short);
}

export class ForeignNames {
  readonly #scope: Scope;
  readonly #asked: readonly unknown[];

  /** The names in `asked` stay: the user has sent them, and must learn that one is taken. */
  constructor(scope: Scope, asked: readonly unknown[]) {
    this.#scope = scope;
    this.#asked = asked;
  }

  fromText(text: string): string {
    const scope = this.#scope;
    const isAsked = (words: string): boolean => this.#asked.includes(workloadIn(words));
    return text
      .replace(places, (words) => (scope.hasName(workloadIn(words)) ? words : anotherVm))
      .replace(titles, (words) => (scope.isForeign(workloadIn(words)) && !isAsked(words) ? anotherVm : words));
  }

  fromError(error: unknown): unknown {
    // A `MissingVm` repeats what the user has sent. A removed name would show that the VM exists.
    if (!(error instanceof UserError) || error instanceof MissingVm) return error;
    const { next } = error.place;
    const place = next === undefined ? error.place : { ...error.place, next: this.fromText(next) };
    return new UserError(error.code, this.fromText(error.message), place);
  }

  /** Works at any depth, and also in fields that contain JSON. */
  fromMessage<Message>(message: Message): Message {
    return this.#fromValue(message) as Message;
  }

  #fromValue(value: unknown): unknown {
    if (typeof value === "string") return mayName.test(value) ? this.#fromString(value) : value;
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value;
    if (Array.isArray(value)) return value.map((item) => this.#fromValue(item));
    return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, this.#fromField(key, field)]));
  }

  #fromField(key: string, field: unknown): unknown {
    if (settings.has(key)) return field;
    if (key === "preempts" && Array.isArray(field))
      return (field as readonly { readonly vm: string }[]).filter(({ vm }) => this.#scope.hasName(vm));
    if (key === "preemptedBy" && typeof field === "string") return this.#scope.hasName(field) ? field : anotherVm;
    return this.#fromValue(field);
  }

  #fromString(text: string): string {
    if (!text.startsWith("{") && !text.startsWith("[")) return this.fromText(text);
    let parsed: unknown;
    try {
      parsed = JSON.parse(text);
    } catch {
      return this.fromText(text);
    }
    return JSON.stringify(this.#fromValue(parsed));
  }
}
