/** A VM with a disk, and the writer in its guest. Each new writer first shows what it finds on the disk. */

import { connectClient } from "../../src/transport/client.ts";
import type { UserError } from "../../src/base/errors.ts";
import type { VmExecChunk } from "../../src/transport/messages.generated.ts";
import { within } from "../system/support/eventually.ts";
import { pass } from "./chaos-node.ts";
import { FlushedBlocks, foundAll, writerScript } from "./flushed-blocks.ts";

/** The disk to which a guest of each driver writes. The process driver runs commands in the run directory. */
const disks = { process: "disk.raw", qemu: "/dev/vda" } as const;
export type WritingDriver = keyof typeof disks;

/**
 * Errors that mean that the writer has not begun. Other errors are expected, too, because the VM moves and dies all the
 * time.
 */
const neverBegan: ReadonlySet<string> = new Set(["WRONG_STATE", "UNREACHABLE"]);

/** If a guest has written nothing for this time, another writer is started. */
const silenceMs = 20_000;
const againMs = 200;

interface VmContext {
  /** Returns the address of a daemon that runs. */
  readonly address: () => string | undefined;
  readonly report: (problem: string) => void;
}

export class WritingVm {
  readonly name: string;
  readonly uuid: string;
  readonly blocks = new FlushedBlocks();
  /** How often the content of the disk was checked in the guest. */
  checks = 0;
  readonly #driver: WritingDriver;
  readonly #context: VmContext;
  #isOver = false;
  #work: Promise<void> = Promise.resolve();

  constructor(name: string, uuid: string, driver: WritingDriver, context: VmContext) {
    this.name = name;
    this.uuid = uuid;
    this.#driver = driver;
    this.#context = context;
  }

  get disk(): string {
    return disks[this.#driver];
  }

  start(): void {
    this.#isOver = false;
    this.#work = this.#writeRepeatedly();
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#work;
  }

  async #writeRepeatedly(): Promise<void> {
    while (!this.#isOver) {
      const address = this.#context.address();
      if (address !== undefined) await this.#write(address);
      await pass(againMs);
    }
  }

  /** Runs a writer until it ends or the connection breaks. */
  async #write(address: string): Promise<void> {
    const expected = this.blocks.copy();
    const area = this.blocks.newArea();
    const client = connectClient(address, { timeoutMs: silenceMs });
    const argv = ["sh", "-c", writerScript(this.disk, area)];
    const output = client.vm.exec({ name: this.name, argv, timeoutMs: 0, session: "" });
    let found: string[] | null = [];
    try {
      for await (const line of linesOf(output)) {
        if (this.#isOver) return;
        if (found === null) this.blocks.add(area, Number(line));
        else if (line !== foundAll) found.push(line);
        else {
          this.#check(expected, found.join("\n"));
          found = null;
        }
      }
    } catch (error) {
      if (neverBegan.has((error as UserError).code)) this.blocks.removeArea();
    } finally {
      client.close();
    }
  }

  #check(expected: FlushedBlocks, found: string): void {
    this.checks += 1;
    const missing = expected.missingIn(found);
    if (missing !== null) this.#context.report(`the guest of VM ${this.name} lacks data: ${missing}`);
  }
}

/** Yields the lines that a command prints. Fails if there is none for a long time. */
async function* linesOf(output: AsyncIterable<VmExecChunk>): AsyncGenerator<string> {
  const chunks = output[Symbol.asyncIterator]();
  let text = "";
  for (;;) {
    const { done, value } = await within(chunks.next(), silenceMs, "the guest writes");
    if (done === true || value.ended) return;
    const lines = `${text}${value.stdout.toString()}`.split("\n");
    text = lines.pop() ?? "";
    yield* lines;
  }
}
