/**
 * A client that watches keys and always reconnects. If a stream breaks, it continues at the next node from the last
 * index.
 */

import { strict as assert } from "node:assert";
import { UserError } from "../../../src/base/errors.ts";
import { connectClient } from "../../../src/transport/client.ts";
import { always, eventually, isFinal } from "./eventually.ts";
import type { TestNode } from "./test-node.ts";

/** The changes of one entry: `key version value`, or `key version gone`. */
export interface Seen {
  readonly index: number;
  readonly changes: readonly string[];
}

export class KeyWatcher {
  readonly seen: Seen[] = [];
  /** The index up to which all changes under the prefix were received. */
  reached: number;
  /** The nodes to which it has switched, with the reasons. */
  readonly moves: string[] = [];
  readonly #nodes: readonly TestNode[];
  readonly #prefix: string;
  #at: number;
  #stopped = false;
  #close: () => void = () => undefined;
  readonly #work: Promise<void>;

  /** Begins at the node `first`, after index `since`. */
  constructor(nodes: readonly TestNode[], first: TestNode, prefix: string, since: number) {
    this.#nodes = nodes;
    this.#at = nodes.indexOf(first);
    this.#prefix = prefix;
    this.reached = since;
    this.#work = this.#run();
    this.#work.catch(() => undefined);
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      const node = this.#nodes[this.#at % this.#nodes.length] as TestNode;
      const client = connectClient(node.address, { timeoutMs: 5_000 });
      this.#close = () => client.close();
      try {
        for await (const { index, changes } of client.kv.watch({
          prefix: this.#prefix,
          since: this.reached,
          follow: true,
        })) {
          const isInOrder = index > this.reached || (index === this.reached && changes.length === 0);
          always(() => assert.ok(isInOrder, `index ${index} after ${this.reached}`));
          this.reached = index;
          const texts = changes.map(({ key, version, value }) => `${key} ${version} ${value ?? "gone"}`);
          if (texts.length > 0) this.seen.push({ index, changes: texts });
        }
      } catch (error) {
        if (!(error instanceof UserError)) throw error;
        this.moves.push(`${node.name}: ${error.code}`);
        this.#at += 1;
        await new Promise((resolve) => setTimeout(resolve, 20));
      } finally {
        client.close();
      }
    }
  }

  /** Waits until everything up to `index` was received. Fails if the watcher has failed. */
  async until(index: number, deadlineMs = 60_000): Promise<void> {
    const broken = this.#work.then(() => new Promise<never>(() => undefined));
    const enough = eventually(
      () => {
        if (this.reached < index)
          throw new Error(`it is at ${this.reached} after ${this.moves.slice(0, 12).join(", ")}`);
        return true;
      },
      deadlineMs,
      `a watcher reaches ${index}`,
    );
    await Promise.race([enough, broken]);
  }

  /** Fails if the watcher has received changes out of order. Other errors come from the end of its connection. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#close();
    await this.#work.catch((error: unknown) => {
      if (isFinal(error)) throw error;
    });
  }
}
