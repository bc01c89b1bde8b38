/** What the server keeps for one user. All of it comes from calls that the daemon has allowed this user. */

import { setMaxListeners } from "node:events";
import type { WebSettings } from "../views/cluster-state.ts";
import { Actions, type OnRefusal } from "./actions.ts";
import { ClusterMirror } from "./cluster-mirror.ts";
import type { DaemonLink } from "./daemon-link.ts";
import { EventLogReadings } from "./event-log-readings.ts";
import { Pages } from "./pages.ts";
import { TraceReadings } from "./trace-readings.ts";

/** A web session. Its parts are created lazily, because a program that makes single calls needs no mirror. */
export class Visitor {
  readonly link: DaemonLink;
  /** Asks the daemon whether the login is still valid, and closes this session if it is not. */
  readonly verify: () => Promise<void>;
  readonly #settings: WebSettings;
  readonly #onRefusal: OnRefusal | undefined;
  readonly #closed = new AbortController();
  #mirror: ClusterMirror | undefined;
  #pages: Pages | undefined;
  #actions: Actions | undefined;

  constructor(
    link: DaemonLink,
    settings: WebSettings,
    verify = (): Promise<void> => Promise.resolve(),
    onRefusal?: OnRefusal,
  ) {
    this.link = link;
    this.verify = verify;
    this.#settings = settings;
    this.#onRefusal = onRefusal;
    setMaxListeners(0, this.#closed.signal);
  }

  /** Aborted by `close`. */
  get signal(): AbortSignal {
    return this.#closed.signal;
  }

  get mirror(): ClusterMirror {
    return (this.#mirror ??= new ClusterMirror(this.link, this.signal));
  }

  get pages(): Pages {
    const { link, mirror, signal } = this;
    return (this.#pages ??= new Pages(
      mirror,
      new TraceReadings(link, mirror.changed, signal),
      new EventLogReadings(link, mirror.changed),
      this.#settings,
    ));
  }

  get actions(): Actions {
    return (this.#actions ??= new Actions(this.link, this.mirror, this.#onRefusal));
  }

  /** Whether a job needs the link, although no request may be open. */
  get isBusy(): boolean {
    return this.#actions?.isBusy === true;
  }

  close(): void {
    this.#closed.abort();
    for (const { id } of this.#actions?.jobs.all ?? []) this.#actions?.jobs.dismiss(id);
    this.link.close();
  }
}
