/**
 * Derives who had which role during a period. It reads the events about users from the whole event log, because a role
 * may be granted long before the period. If that event is gone, a later one or the present state names the role.
 */

import type { Rights } from "../core/state-machine/texts/rights-text.ts";
import type { ExportEvent, ExportRole } from "./records.ts";
import { rightsIn } from "../core/state-machine/texts/former-texts.ts";

export interface PresentUser extends Rights {
  readonly name: string;
}

type OpenRole = Omit<ExportRole, "end">;

const unknown: Rights = { role: "unknown" };

export class RoleTimeline {
  readonly #fromMs: number;
  readonly #toMs: number;
  readonly #roles: ExportRole[] = [];
  /** The users who have had an event since the last gap. Null: the user was removed. */
  readonly #users = new Map<string, OpenRole | null>();
  /** The end of the last gap. */
  #knownFromMs = 0;

  /** Null: the period is open at this end. */
  constructor({ fromMs, toMs }: { readonly fromMs: number | null; readonly toMs: number | null }) {
    this.#fromMs = fromMs ?? 0;
    this.#toMs = toMs ?? Infinity;
  }

  /** False if a gap may hide a user, or a role of a user. */
  get hasAllRoles(): boolean {
    return this.#knownFromMs <= this.#fromMs;
  }

  /** Events and gaps must come in the order of the log. */
  addEvent(event: Pick<ExportEvent, "what" | "subject" | "text" | "timeMs" | "by">): void {
    const { what, subject: user, text, timeMs, by } = event;
    const { rights = unknown, former = unknown } = rightsIn(text);
    if (what === "logged-in") return this.#assumeOlder(user, rights);
    if (what !== "added" && what !== "role-changed" && what !== "removed") return;
    if (what !== "added") this.#assumeOlder(user, former);
    this.#close(user, { timeMs, reason: what === "role-changed" ? "changed" : "removed" });
    this.#users.set(user, what === "removed" ? null : openRole(user, rights, timeMs, by));
  }

  addGap({ fromMs, toMs }: { readonly fromMs: number; readonly toMs: number }): void {
    for (const user of this.#users.keys()) this.#close(user, { timeMs: fromMs, reason: "gap" });
    this.#users.clear();
    this.#knownFromMs = toMs;
  }

  /** Call it once, after the last event. Returns the roles by user and time. */
  finish(present: readonly PresentUser[]): readonly ExportRole[] {
    for (const user of present) this.#assumeOlder(user.name, user);
    for (const user of this.#users.keys()) this.#close(user, null);
    return this.#roles.sort((one, other) => one.user.localeCompare(other.user, "en"));
  }

  /** A user without an event since the last gap has had these rights ever since. */
  #assumeOlder(user: string, rights: Rights): void {
    if (!this.#users.has(user)) this.#users.set(user, openRole(user, rights, this.#knownFromMs, null));
  }

  #close(user: string, end: ExportRole["end"]): void {
    const role = this.#users.get(user) ?? null;
    const endMs = end?.timeMs ?? Infinity;
    if (role === null || role.fromMs >= this.#toMs || endMs < this.#fromMs) return;
    this.#roles.push({ ...role, end: endMs < this.#toMs ? end : null });
  }
}

function openRole(user: string, { role, projects = [] }: Rights, fromMs: number, grantedBy: string | null): OpenRole {
  return { user, role, projects, fromMs, grantedBy };
}
