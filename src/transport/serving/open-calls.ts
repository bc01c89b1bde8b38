import type { UserError } from "../../base/errors.ts";

/**
 * Calls in progress. When the daemon stops, it ends each of them with an error that says so. With grpc-js alone,
 * clients would wait for their keepalive timeout.
 */
export class OpenCalls {
  /** The functions that end the calls, with the paths of their methods. */
  readonly #ends = new Map<(error: UserError) => void, string>();

  /** Returns a function that removes the call from the list. */
  add(end: (error: UserError) => void, path = ""): () => void {
    this.#ends.set(end, path);
    return () => this.#ends.delete(end);
  }

  /** Returns the path of each call. */
  get paths(): Iterable<string> {
    return this.#ends.values();
  }

  end(error: UserError): void {
    for (const end of this.#ends.keys()) end(error);
  }
}
