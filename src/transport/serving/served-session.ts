/**
 * Server side of a session. It decodes requests and passes them on in order, and stops reading while too many are
 * unanswered or too many bytes of responses wait for the client.
 */

import { UserError } from "../../base/errors.ts";
import {
  type SessionRequest,
  type SessionResponse,
  readSessionRequest,
  writeSessionResponse,
} from "../messages.generated.ts";
import type { Caller } from "../access/caller.ts";
import { largestBodyBytes } from "../channel.ts";
import type { MessageStream, StreamEvents } from "../http2/message-stream.ts";
import { Outbox } from "../peers/outbox.ts";
import type { SessionHandler, SessionStream } from "../service.ts";
import { toDetail, toStatus } from "../status.ts";
import { type Init, decode, encode } from "../wire.ts";
import { WireError } from "../wire-buffer.ts";

export interface SessionLimits {
  /** Maximum number of unanswered requests. */
  readonly outstanding: number;
  /** Maximum size of the responses that wait for the client. */
  readonly waitingBytes: number;
}

export interface SessionParts {
  /** Creates the handler of the session. */
  readonly open: (stream: SessionStream) => SessionHandler;
  readonly limits?: SessionLimits | undefined;
  /** Called with errors of the handler that are not a `UserError`. */
  readonly report: (error: unknown) => void;
  /** Registers a function that ends the session when the daemon stops; returns a function that removes it. */
  readonly register: (end: (error: UserError) => void) => () => void;
}

const defaultSessionLimits: SessionLimits = { outstanding: 1024, waitingBytes: 8 * 1024 * 1024 };

function encodeBatch(responses: readonly Init<SessionResponse>[]): Buffer {
  const [first, ...more] = responses;
  return encode(writeSessionResponse, {
    sequence: first?.sequence,
    appliedIndex: first?.appliedIndex,
    result: first?.result,
    more,
  });
}

function sizeOf({ result }: Init<SessionResponse>): number {
  if (result?.kind === "get") return 96 + Buffer.byteLength(result.value.item?.value ?? "");
  return result?.kind === "error" ? 512 : 48;
}

/** Serves one session. Throws the errors of `open`. */
export function serveSession(call: MessageStream, parts: SessionParts): void {
  call.listen(new ServedSession(call, parts));
}

class ServedSession implements SessionStream, StreamEvents {
  readonly #call: MessageStream;
  readonly #limits: SessionLimits;
  readonly #handler: SessionHandler;
  readonly #report: (error: unknown) => void;
  // The number of unanswered requests is limited, so the outbox needs no limit.
  readonly #outbox = new Outbox({ count: Infinity, bytes: Infinity }, encodeBatch);
  #outstanding = 0;
  #waitingBytes = 0;
  #paused = false;
  #requestsEnded = false;
  #over = false;
  readonly #forget: () => void;

  constructor(call: MessageStream, { open, limits = defaultSessionLimits, report, register }: SessionParts) {
    this.#call = call;
    this.#limits = limits;
    this.#report = report;
    this.#handler = open(this);
    this.#forget = register((error) => this.close(error));
    this.#outbox.attach(call);
  }

  get caller(): Caller {
    return this.#call.caller;
  }

  /** The client has sent its last request, and waits for the remaining responses. */
  ended(): void {
    this.#requestsEnded = true;
    this.#endIfAnswered();
  }

  failed(): void {
    this.#finish();
  }

  respond(response: Init<SessionResponse>): void {
    if (this.#over) return;
    const bytes = sizeOf(response);
    if (bytes > largestBodyBytes) {
      this.refuse(response.sequence ?? 0, new UserError("MESSAGE_TOO_LARGE", "the answer is too large to send"));
      return;
    }
    this.#waitingBytes += bytes;
    this.#outbox.push({
      message: response,
      bytes,
      written: () => {
        this.#outstanding -= 1;
        this.#waitingBytes -= bytes;
        this.#pauseOrResume();
        this.#endIfAnswered();
      },
    });
    this.#pauseOrResume();
  }

  refuse(sequence: number, error: UserError): void {
    this.respond({ sequence, result: { kind: "error", value: toDetail(error) } });
  }

  close(error: UserError): void {
    if (this.#over) return;
    this.#finish();
    this.#call.abort(toStatus(error));
  }

  message(bytes: Buffer): void {
    try {
      const request = decode(readSessionRequest, bytes);
      for (const each of [request, ...request.more]) this.#receive(each);
    } catch (error) {
      if (error instanceof WireError)
        this.close(new UserError("INVALID_ARGUMENT", `a request is malformed: ${error.message}`));
      else {
        this.#report(error);
        this.close(new UserError("FAILED", "the request failed inside the daemon"));
      }
    }
    this.#pauseOrResume();
  }

  #receive(request: SessionRequest): void {
    if (this.#over) return;
    if (request.operation === null) throw new WireError("it has no operation that this version supports");
    this.#outstanding += 1;
    try {
      this.#handler.request(request);
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      this.refuse(request.sequence, error);
    }
  }

  #pauseOrResume(): void {
    const { outstanding, waitingBytes } = this.#limits;
    if (!this.#paused && (this.#outstanding >= outstanding || this.#waitingBytes >= waitingBytes)) {
      this.#paused = true;
      this.#call.pause();
    } else if (this.#paused && this.#outstanding <= outstanding / 2 && this.#waitingBytes <= waitingBytes / 2) {
      this.#paused = false;
      this.#call.resume();
    }
  }

  /** Ends the stream normally after the last response. */
  #endIfAnswered(): void {
    if (this.#over || !this.#requestsEnded || this.#outstanding > 0) return;
    this.#outbox.end();
    this.#finish();
  }

  #finish(): void {
    if (this.#over) return;
    this.#over = true;
    this.#forget();
    this.#handler.ended();
  }
}
