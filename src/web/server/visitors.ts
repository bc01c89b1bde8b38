/** The users of the HTTPS console. Each login has its own connection and mirror, so none sees more than it may. */

import { UserError } from "../../base/errors.ts";
import { inParallel } from "../../base/serial-queue.ts";
import { userErrorOf } from "../../client/session/user-error.ts";
import { type DaemonEndpoint, connectForLogins, sessionOfLogin } from "../../client/logins/web-connection.ts";
import type { Role } from "../../core/state-machine/model/access/role.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";
import type { Connection } from "../../transport/client.ts";
import type { CallerStatus } from "../../transport/messages.generated.ts";
import { WebRefusal } from "../api/web-refusal.ts";
import { DaemonLink } from "./daemon-link.ts";
import type { RefusedRequest } from "./refused-request.ts";
import { Repeater, reportBug } from "./repeater.ts";
import { requestSource } from "./request-source.ts";
import type { Exchange } from "./route.ts";
import { Visitor } from "./visitor.ts";
import { rightsInWords } from "../../core/state-machine/texts/rights-text.ts";

interface Visit {
  /** The role and the projects, in words. */
  readonly rights: string;
  readonly visitor: Promise<Visitor>;
  readonly open: Set<Exchange>;
  usedMs: number;
}

const ranks: readonly string[] = ["viewer", "operator", "admin"] satisfies readonly Role[];
const checkEveryMs = 1_000;
/** After so long without a request, the mirror of a login stops asking the daemon. */
const idleMs = 60_000;
const mostOpen = 200;
const settings = { isReadOnly: false, context: null, commandFlags: [] };

export class Visitors {
  /** For the calls that verify logins. */
  readonly daemon: Connection;
  readonly #endpoint: DaemonEndpoint;
  /** By secret. */
  readonly #visits = new Map<string, Visit>();

  constructor(endpoint: DaemonEndpoint) {
    this.#endpoint = endpoint;
    this.daemon = connectForLogins(endpoint);
    new Repeater().start(
      () => inParallel([...this.#visits], 8, ([secret, visit]) => this.#check(secret, visit)),
      () => checkEveryMs,
      new AbortController().signal,
    );
  }

  /** Returns null if the daemon does not know the secret. */
  async userOf(secret: string): Promise<CallerStatus | null> {
    if (secret === "") return null;
    return this.daemon.cluster
      .checkLogin({ secret })
      .catch((error: unknown) => (userErrorOf(error)?.code === "UNAUTHENTICATED" ? null : Promise.reject(error)));
  }

  /** Throws unless the secret is that of a user with this role or a higher one. */
  async admit(exchange: Exchange, secret: string, role: Role, advice: string): Promise<Visitor> {
    const user = await this.userOf(secret);
    if (user === null) {
      const message = secret === "" ? "you are not logged in" : "your login or token is not valid, or has ended";
      throw new UserError("UNAUTHENTICATED", message, { next: advice });
    }
    if (ranks.indexOf(user.role) < ranks.indexOf(role))
      throw new WebRefusal(`${user.name} is ${user.role}; this needs ${role}`, { next: "Ask an admin." });
    const visit = this.#visitOf(secret, rightsInWords(user));
    if (visit.open.size >= mostOpen)
      throw new UserError("OVERLOADED", `a login may have ${mostOpen} requests at a time`, { next: "Try again." });
    if (!exchange.signal.aborted) visit.open.add(exchange);
    exchange.signal.addEventListener("abort", () => (visit.open.delete(exchange), (visit.usedMs = performance.now())));
    return visit.visitor;
  }

  /** The user gets the refusal also if the daemon does not answer. */
  async reportRefusal(secret: string, { call, subject, message }: RefusedRequest): Promise<void> {
    const report = { secret, source: requestSource() ?? "", call, subject: subject.slice(0, 100), message };
    await this.daemon.cluster.reportRefusal(report).catch(reportBug);
  }

  #visitOf(secret: string, rights: string): Visit {
    const known = this.#visits.get(secret);
    if (known?.rights === rights) return known;
    if (known !== undefined) void this.#end(secret, known);
    const connect = (member: string | null) =>
      member === null ? sessionOfLogin(this.#endpoint, secret, requestSource) : null;
    // Keep the session if the daemon does not answer, because the login may still be valid.
    const verify = (): Promise<void> => this.#check(secret, visit).catch(reportBug);
    const onRefusal = (request: RefusedRequest): Promise<void> => this.reportRefusal(secret, request);
    const visitor = DaemonLink.open(connect).then((link) => new Visitor(link, settings, verify, onRefusal));
    const visit: Visit = { rights, visitor, open: new Set<Exchange>(), usedMs: performance.now() };
    visitor.catch(() => this.#visits.get(secret) === visit && this.#visits.delete(secret));
    this.#visits.set(secret, visit);
    return visit;
  }

  /** Ends an idle or invalid session. A change of rights ends it too: its mirror holds data read with the old ones. */
  async #check(secret: string, visit: Visit): Promise<void> {
    // A running job, such as a download, keeps the session alive after its tab is closed.
    if ((await visit.visitor.catch(reportedElsewhere))?.isBusy === true) visit.usedMs = performance.now();
    const isIdle = visit.open.size === 0 && performance.now() - visit.usedMs > idleMs;
    const user = isIdle ? null : await this.userOf(secret);
    if (user === null || rightsInWords(user) !== visit.rights) await this.#end(secret, visit);
  }

  async #end(secret: string, visit: Visit): Promise<void> {
    if (this.#visits.get(secret) === visit) this.#visits.delete(secret);
    // Streams of the HTTP API end with an error of their own when their web session is closed.
    (await visit.visitor.catch(reportedElsewhere))?.close();
    for (const { response } of visit.open) if (!response.writableEnded) response.destroy();
  }
}
