/** Formats the times, nodes and events of one export. */

import { namesById, shortName } from "../../../trace/render.ts";
import { type Names, withNames } from "../../../checker/verify/explanations/node-names.ts";
import { commandText } from "../../../client/values/printable.ts";
import { authorText } from "../../../web/sentence.ts";
import { eventSentence } from "../../../web/timeline/event-rows.ts";
import { redactedText } from "../../../audit/record-redaction.ts";
import { clusterForm, type ExportEvent } from "../../../audit/records.ts";
import type { Findings } from "./findings.ts";
import { code, type Content, type Markup, markup, row } from "./markup.ts";
import type { Moment } from "./vm-lives.ts";

export const eventTitles = ["Time (UTC)", "What happened", "User", "Credential", "Source address"];
const nodeId = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;

export function timeText(timeMs: number): Markup {
  const date = new Date(timeMs);
  if (Number.isNaN(date.getTime())) return markup`an invalid time`;
  return markup`<time>${date.toISOString().replace("T", " ").slice(0, -5)}</time>`;
}

export function momentText({ timeMs, index }: Moment): Markup {
  return timeMs === 0 ? markup`log entry ${index}` : timeText(timeMs);
}

export function quiet(text: Content): Markup {
  return markup`<span class="quiet">${text}</span>`;
}

export class Wording {
  readonly #findings: Findings;
  readonly #names: Names;

  constructor(findings: Findings) {
    const { head } = findings.checked;
    const members = head.form === clusterForm ? head.members.filter(({ name }) => name !== "") : [];
    const names = new Map([...findings.summary.names, ...members.map(({ node, name }) => [node, name] as const)]);
    this.#findings = findings;
    this.#names = namesById([...names].map(([node, name]) => ({ node, name })));
  }

  node(id: string): string {
    return shortName(id, this.#names);
  }

  /** Replaces the ids of nodes in a text by their names. */
  text(text: string): string {
    const ids = (text.match(nodeId) ?? []).filter((id) => this.#names.has(id));
    return withNames(text, new Map(ids.map((id) => [id, this.node(id)])));
  }

  /** Returns a shell command in which `FILE` is the path of the export. */
  command(...words: readonly string[]): Markup {
    return code(commandText(words.map((word) => (word === "FILE" ? this.#findings.file : word))));
  }

  /** Returns the command that prints the records of the export that contain `text`. */
  search(text: string): Markup {
    return this.command("zgrep", "-F", text, "FILE");
  }

  sentence(event: ExportEvent): Markup {
    const { node, vm, text } = event;
    const details = this.#findings.checked.head.redacted && text === redactedText ? "" : this.text(text);
    // The subject is the plain name, which a replaced machine shares with its successor.
    const isAboutNode =
      ["member", "worker"].includes(event.kind) && this.#names.get(node)?.startsWith(`${event.subject}:`);
    const subject = isAboutNode === true ? this.node(node) : event.subject;
    const shown = { ...event, subject, text: details, phrase: "", nodeId: node, vmUuid: vm, project: "" };
    const parts = eventSentence(shown, (id) => this.#names.get(id) ?? id);
    return markup`${parts.map((part) => (typeof part === "string" ? part : "bold" in part && part.bold))}`;
  }

  user({ by }: Pick<ExportEvent, "by">): Content {
    if (by !== "") return authorText(by);
    return quiet(this.#findings.summary.hasEvents ? "the cluster" : "not recorded");
  }

  source({ source, by }: ExportEvent): Content {
    const { head } = this.#findings.checked;
    if (source.startsWith("local:")) return `on ${this.node(source.slice("local:".length))}`;
    if (source !== "" || by === "") return source;
    return quiet(head.form === clusterForm && head.sourceAddresses === "omitted" ? "omitted" : "not recorded");
  }

  /** Returns a row for a table with `eventTitles`. */
  eventRow(event: ExportEvent): Markup {
    const credential = event.credential === "" ? undefined : code(event.credential);
    return row(momentText(event), this.sentence(event), this.user(event), credential, this.source(event));
  }
}
