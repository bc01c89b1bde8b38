/** Replaces what people have entered, and what identifies them, in an export. Ids stay. Gaps have no names. */

import { fullName, shortName } from "../base/workload-name.ts";
import type { TraceLine } from "../trace/event.ts";
import { LineRedactor, Pseudonyms } from "../trace/exports/redaction.ts";
import type { ClusterHead, ExportAcknowledgement, ExportEvent, ExportProtection, ExportRole } from "./records.ts";
import { refusalText } from "../core/state-machine/texts/credential-wording.ts";
import {
  causeIn,
  matchText,
  type RecordedRequest,
  requestIn,
  renamedFrom,
  subjectValue,
} from "../core/state-machine/texts/former-texts.ts";
import { phrase, textOf } from "../core/state-machine/texts/wording.ts";

export const redactedText = "redacted";

const uuid = "[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}";
const isUuid = new RegExp(`^${uuid}$`);

/** A name has the same pseudonym in all records, and in the lines. */
export class RecordRedaction {
  readonly #lines = new LineRedactor();
  readonly #users = new Pseudonyms((number) => `user-${number}`);
  readonly #credentials = new Pseudonyms(String);
  readonly #sources = new Pseudonyms((number) => `address-${number}`);
  readonly #others = new Pseudonyms((number) => `name-${number}`);

  head(head: ClusterHead): ClusterHead {
    return {
      ...head,
      redacted: true,
      created: { ...head.created, by: this.#user(head.created.by) },
      members: head.members.map((member) => ({ ...member, name: this.#lines.nodes.of(member.name) })),
      sourceAddresses: head.sourceAddresses === "omitted" ? "omitted" : "redacted",
    };
  }

  acknowledgement(acknowledgement: ExportAcknowledgement): ExportAcknowledgement {
    const { by, text } = acknowledgement;
    return { ...acknowledgement, by: this.#user(by), text: text && redactedText };
  }

  role(role: ExportRole): ExportRole {
    const { user, projects, grantedBy } = role;
    return {
      ...role,
      user: this.#user(user),
      projects: projects.map((project) => this.#others.of(project)),
      grantedBy: grantedBy && this.#user(grantedBy),
    };
  }

  protection(protection: ExportProtection): ExportProtection {
    return { ...protection, name: this.#lines.vms.of(protection.name) };
  }

  /** A request id is left out, because a user can choose it. */
  event(event: ExportEvent): ExportEvent {
    const { epoch, index, place, timeMs, kind, what, vm, node, credential } = event;
    return {
      epoch,
      index,
      place,
      timeMs,
      kind,
      what,
      subject: this.#subject(event),
      vm,
      node,
      text: this.#text(event),
      by: this.#user(event.by),
      credential: credential && `${credential.split(":")[0]}:${this.#credentials.of(credential)}`,
      source: this.#sources.of(event.source),
      request: "",
    };
  }

  line(line: TraceLine): TraceLine {
    return this.#lines.redact(line);
  }

  /** Returns the pseudonym of a user. Names that begin with `@` belong to no user, and are kept. */
  #user(name: string): string {
    return name.startsWith("@") ? name : this.#users.of(name);
  }

  #subject({ kind, what, subject, vm, node }: ExportEvent): string {
    switch (kind) {
      case "vm":
      case "service":
      case "task":
        return this.#lines.vms.of(fullName(kind, subject));
      case "member":
      case "worker":
        return subject === node ? node : this.#lines.nodes.of(subject);
      case "user":
        return this.#user(subject);
      case "leader":
        return subjectValue(subject, "term") ? subject : this.#others.of(subject);
      default:
        if (vm !== "") return this.#lines.vms.of(subject);
        return what === "level-raised" || isUuid.test(subject) ? subject : this.#others.of(subject);
    }
  }

  /**
   * A text can contain any name, address or path, and nothing marks them. So only a few known sentences are kept, with
   * pseudonyms, and all others are replaced as a whole.
   */
  #text({ kind, what, text }: ExportEvent): string {
    const owner = what === "moved" ? matchText(text, "vm-moved")?.[1] : undefined;
    if (owner !== undefined && isUuid.test(owner)) return textOf(phrase("vm-moved", owner, null));
    const name = renamedFrom({ what, text });
    if (name !== undefined && (kind === "vm" || kind === "service" || kind === "task"))
      return textOf(phrase("vm-renamed", this.#lines.vms.of(fullName(kind, shortName(name)))));
    if (kind === "access" && text !== "") return redactedOutcome(requestIn(text, ""));
    return text === "" || causeIn(text) !== undefined ? text : redactedText;
  }
}

/** Keeps whether a request was done, without its part and its reason. */
function redactedOutcome({ outcome, count }: RecordedRequest): string {
  if (outcome === "requested" || outcome === "done") return outcome;
  if (outcome === "refused") return refusalText(count, redactedText);
  return `${outcome === "failed" ? "failed" : "outcome unknown"}: ${redactedText}`;
}
