/** Decides which callers may call a method. `blixard.proto` names the roles beside each method. */

import { UserError } from "../../base/errors.ts";
import { rightsInWords } from "../../core/state-machine/texts/rights-text.ts";
import type { Role } from "../../core/state-machine/model/access/role.ts";
import type { Caller } from "./caller.ts";

/** One bit per requirement. A method has the bits of the roles that it allows; a caller, those that it satisfies. */
const bits = { stranger: 1, former: 32, web: 64, node: 2, viewer: 4, operator: 8, admin: 16 } as const;
export type Requirement = keyof typeof bits;

/** Users who are limited to projects get these bits instead of `bits`. Only methods open to such users have them. */
const projectBits = { viewer: 128, operator: 256 } as const;

/** How a user who is limited to projects may use a method. The top of `blixard.proto` explains the values. */
export type ProjectAccess = "closed" | "open" | "checked" | `vm ${string}`;

const isRequirement = (text: string): text is Requirement => Object.hasOwn(bits, text);

const rightsOfRole: Readonly<Record<Role, number>> = {
  viewer: bits.stranger | bits.viewer,
  operator: bits.stranger | bits.viewer | bits.operator,
  admin: bits.stranger | bits.viewer | bits.operator | bits.admin,
};

/** Returns the bits of all requirements that the caller satisfies. */
export function rightsOf(caller: Caller): number {
  switch (caller.kind) {
    case "stranger":
      return bits.stranger;
    case "node":
      return bits.stranger | bits.node;
    case "former":
      return bits.stranger | bits.former;
    case "web":
      return bits.web;
    case "user":
      if (caller.projects === undefined) return rightsOfRole[caller.role];
      return bits.stranger | projectBits.viewer | (caller.role === "viewer" ? 0 : projectBits.operator);
    case "local":
      return rightsOfRole[caller.role] | (caller.mayBeNode === true ? bits.node : 0);
  }
}

export interface PageAnswer {
  readonly status: 200 | 401 | 403 | 500 | 503;
  readonly text: string;
  /** Default: plain text. */
  readonly type?: string;
}

/** Splits the list of roles beside a method. Returns undefined if it is empty or contains an unknown role. */
export function parseRequirements(text: string): readonly Requirement[] | undefined {
  const names = text.split(", ");
  return names.every(isRequirement) ? names : undefined;
}

interface RestrictedMethod {
  readonly path: string;
  readonly may: readonly Requirement[];
  /** Default: closed. */
  readonly project?: ProjectAccess;
}

function bitsOf({ may, project = "closed" }: RestrictedMethod): number {
  const ofRoles = may.reduce((sum, each) => sum | bits[each], 0);
  if (project === "closed") return ofRoles;
  return (
    ofRoles | (may.includes("viewer") ? projectBits.viewer : 0) | (may.includes("operator") ? projectBits.operator : 0)
  );
}

export class Permissions {
  readonly #node: string;
  readonly #bits: ReadonlyMap<string, number>;

  /** `node` is the name of this node, for error messages. */
  constructor(node: string, methods: readonly RestrictedMethod[]) {
    this.#node = node;
    this.#bits = new Map(methods.map((method) => [method.path, bitsOf(method)]));
  }

  /** The name of this node. */
  get node(): string {
    return this.#node;
  }

  /** Returns the bits of the roles that may call the method; undefined if there is no such method. */
  of(path: string): number | undefined {
    return this.#bits.get(path);
  }

  /** Returns the answer for a caller who may not read a page, or null. */
  refusalOfPage(path: string, caller: Caller, rights: number): PageAnswer | null {
    if (((this.of(path) ?? 0) & rights) !== 0) return null;
    const { message, place } = this.refusal(path, caller);
    const text = `${message}\n${place.next === undefined ? "" : `${place.next}\n`}`;
    return { status: caller.kind === "stranger" ? 401 : 403, text };
  }

  /** Returns the error for a caller whose rights are not sufficient. */
  refusal(path: string, caller: Caller): UserError {
    const node = this.#node;
    if (caller.kind === "stranger") {
      const reason = caller.reason === undefined ? "" : `: ${caller.reason}`;
      const { next = "Ask an administrator for a token, and run `blixard login`." } = caller;
      return new UserError("UNAUTHENTICATED", `${node} does not know you${reason}`, { node, next });
    }
    if (caller.kind === "user" && ((this.of(path) ?? 0) & rightsOfRole[caller.role]) !== 0)
      return new UserError("FORBIDDEN", `${nameOf(caller)}; ${wordsOf(path)} concerns the whole cluster`, {
        node,
        next: "Ask a user who is not limited to projects.",
      });
    const needed = (Object.keys(bits) as Requirement[]).findLast((name) => ((this.of(path) ?? 0) & bits[name]) !== 0);
    return new UserError("FORBIDDEN", `${nameOf(caller)}; ${wordsOf(path)} needs ${needed}`, { node });
  }
}

function nameOf(caller: Exclude<Caller, { kind: "stranger" }>): string {
  switch (caller.kind) {
    case "node":
      return `${caller.id} is a node`;
    case "former":
      return `node ${caller.id} was removed from the cluster`;
    case "web":
      return "the web console has no rights of its own";
    case "user":
      return `${caller.name} is ${rightsInWords(caller)}`;
    case "local":
      return `this is a connection for ${caller.role}s`;
  }
}

/** Converts `/blixard.v1.Vm/ForgetVolume` to `vm forget-volume`. */
function wordsOf(path: string): string {
  const [, service = "", method = ""] = path.split("/");
  const words = method.replace(/(?!^)[A-Z]/g, "-$&");
  return `${service.split(".").at(-1)} ${words}`.toLowerCase().trim();
}
