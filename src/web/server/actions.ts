/** Carries out the calls of the page. Neither a second click nor a repeated request acts twice. */

import { parseUuid } from "../../client/values/name.ts";
import { WebRefusal } from "../api/web-refusal.ts";
import type { CallError, Outcome } from "../page-data.ts";
import type { ClusterState } from "../views/cluster-state.ts";
import { refusalOfPage } from "../views/refusal-text.ts";
import type { Call, CallParts } from "./call.ts";
import type { DaemonLink } from "./daemon-link.ts";
import type { Fields } from "./fields.ts";
import { Jobs } from "./jobs.ts";
import { inputErrorOf } from "../../client/settings/usage-error.ts";
import { type RefusedRequest, subjectIn } from "./refused-request.ts";
import { reportBug } from "./repeater.ts";
import { UserError } from "../../base/errors.ts";
import { withNamedNodes } from "../views/named-nodes.ts";

export type OnRefusal = (request: RefusedRequest) => Promise<void>;

const unknownOutcomes = ["OUTCOME_UNKNOWN", "NO_QUORUM", "TIMEOUT"];
const keptOutcomes = 1_000;
const reopenAdvice = "Nothing was changed. Look at the present state, and open the dialog again.";

export class Actions {
  readonly jobs = new Jobs((thrown) => errorOf(thrown, false));
  readonly #link: DaemonLink;
  readonly #state: ClusterState;
  readonly #onRefusal: OnRefusal | undefined;
  /** By call and id. */
  readonly #outcomes = new Map<string, Promise<Outcome<unknown>>>();

  constructor(link: DaemonLink, state: ClusterState, onRefusal?: OnRefusal) {
    this.#link = link;
    this.#onRefusal = onRefusal;
    this.#state = state;
  }

  /** Whether a running job still needs the connection to the daemon, even if no request is open. */
  get isBusy(): boolean {
    return this.jobs.running > 0;
  }

  /** Returns one outcome, or those of a stream. */
  async *run(name: string, call: Call, fields: Fields, gone: AbortSignal): AsyncIterable<Outcome<unknown>> {
    const { session, signal } = this.#link;
    try {
      const client =
        call.is === "write" || call.is === "once" ? parseUuid(fields.text("id"), "an id of an action") : "";
      const parts: CallParts = {
        fields,
        session,
        jobs: this.jobs,
        state: this.#state,
        workloads: this.#state.workloads,
        signal: AbortSignal.any([gone, signal]),
        write: (ask, options) => session.write(ask, { ...options, client }),
      };
      if ("stream" in call) for await (const value of call.stream(parts)) yield { value };
      else {
        const work = () => this.#reporting(name, fields, () => call.run(parts));
        const outcome =
          client === "" ? { value: await work() } : await this.#once(`${name} ${client}`, call.is === "write", work);
        yield withNamedNodes(outcome, this.#state);
      }
    } catch (thrown) {
      if (!gone.aborted) yield withNamedNodes({ error: errorOf(thrown, false) }, this.#state);
    }
  }

  async #reporting(call: string, fields: Fields, work: () => unknown): Promise<unknown> {
    try {
      return await work();
    } catch (thrown) {
      if (thrown instanceof WebRefusal)
        await this.#onRefusal?.({ call, subject: subjectIn(fields), message: thrown.message });
      throw thrown;
    }
  }

  #once(key: string, hasRequestId: boolean, work: () => Promise<unknown>): Promise<Outcome<unknown>> {
    const known = this.#outcomes.get(key);
    if (known !== undefined) return known;
    const outcome = work().then(
      (value) => ({ value }),
      (thrown: unknown) => {
        // The cluster deduplicates by the request id, so forget the error and let a retry reach the cluster.
        if (hasRequestId) this.#outcomes.delete(key);
        return { error: errorOf(thrown, hasRequestId) };
      },
    );
    this.#outcomes.set(key, outcome);
    for (const old of [...this.#outcomes.keys()].slice(0, -keptOutcomes)) this.#outcomes.delete(old);
    return outcome;
  }
}

export function errorOf(thrown: unknown, hasRequestId: boolean): CallError {
  if (thrown instanceof Error && thrown.name === "AbortError")
    return { code: "UNREACHABLE", message: "the daemon does not answer any more", next: "", mayRepeat: false };
  const error = inputErrorOf(thrown, "Correct the field.");
  const { code, message, place } = error === null ? bugOf(thrown) : refusalOfPage(error);
  return {
    code,
    message,
    next: code === "OBJECT_CHANGED" ? reopenAdvice : (place.next ?? ""),
    mayRepeat: hasRequestId && unknownOutcomes.includes(code),
  };
}

function bugOf(thrown: unknown): UserError {
  reportBug(thrown);
  const message = `this is a bug of blixard: ${thrown instanceof Error ? thrown.message : String(thrown)}`;
  return new UserError("FAILED", message, { next: "Report it with the stack in the log of the web server." });
}
