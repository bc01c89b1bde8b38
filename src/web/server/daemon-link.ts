/** The connection of the server to one member of the cluster. If that fails, another member takes its place. */

import { setMaxListeners } from "node:events";
import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { present } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import type { NodeStatusResponse } from "../../transport/messages.generated.ts";

/** Connects to the address `member`, or for null to the daemon that the user named. Returns null if not allowed. */
export type Connect = (member: string | null) => DaemonSession | null;

const answerMs = 4_000;
/** Delay before a replaced connection is closed, because retries of requests may still use it. */
const closeAfterMs = 60_000;
const mostTried = 8;

export class DaemonLink {
  readonly #connect: Connect;
  #session: DaemonSession;
  #replaced = newController();
  #status: NodeStatusResponse;

  /** Throws if the daemon does not answer, or belongs to no cluster. */
  static async open(connect: Connect): Promise<DaemonLink> {
    const session = present(connect(null), "the first daemon may be asked");
    try {
      const status = await session.read((daemon, options) => daemon.cluster.nodeStatus({}, options));
      if (status.clusterId !== "") return new DaemonLink(connect, session, status);
      const next = "Run `blixard cluster init` or `blixard cluster join`.";
      throw new UserError("NOT_INITIALIZED", `the daemon at ${session.address} is not in a cluster`, { next });
    } catch (error) {
      session.close();
      throw error;
    }
  }

  private constructor(connect: Connect, session: DaemonSession, status: NodeStatusResponse) {
    this.#connect = connect;
    this.#session = session;
    this.#status = status;
  }

  get session(): DaemonSession {
    return this.#session;
  }

  /** The last status of the daemon. */
  get status(): NodeStatusResponse {
    return this.#status;
  }

  /** Aborted when `session` is replaced. Streams end with it, because a daemon that hangs would never end them. */
  get signal(): AbortSignal {
    return this.#replaced.signal;
  }

  /** Asks for the status. Throws if no member answers. */
  async refresh(): Promise<void> {
    try {
      this.#status = await this.#statusOf(this.#session);
    } catch (error) {
      if (!(await this.change(() => true))) throw error;
    }
  }

  /** Changes to the first member whose status is good. Returns false if there is none. */
  async change(isGood: (status: NodeStatusResponse) => boolean): Promise<boolean> {
    const { groups, nodeId } = this.#status;
    const others = (groups[0]?.members ?? []).filter(({ id }) => id !== nodeId).slice(0, mostTried);
    for (const address of [...others.map((member) => member.address), null]) {
      const session = this.#connect(address);
      if (session === null) continue;
      const status = await this.#statusOf(session).catch(fallBack(null, "UserError"));
      if (status !== null && isGood(status)) return this.#take(session, status);
      session.close();
    }
    return false;
  }

  close(): void {
    this.#replaced.abort();
    this.#session.close();
  }

  #take(session: DaemonSession, status: NodeStatusResponse): true {
    const former = this.#session;
    const replaced = this.#replaced;
    this.#session = session;
    this.#status = status;
    this.#replaced = newController();
    replaced.abort();
    setTimeout(() => former.close(), closeAfterMs).unref();
    return true;
  }

  async #statusOf(session: DaemonSession): Promise<NodeStatusResponse> {
    const status = await session.once((daemon, options) => daemon.cluster.nodeStatus({}, options), answerMs);
    if (status.clusterId === this.#status.clusterId) return status;
    throw new UserError("CONFLICT", `the daemon at ${session.address} belongs to another cluster`);
  }
}

function newController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}
