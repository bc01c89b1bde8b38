/**
 * Transfers the memory of VMs between two simulated hosts, and their disks with it. Like a TCP connection, it repeats
 * what the network loses.
 */

import type { MemoryQuestion, Request, VmEffect, VmEvent } from "../../core/worker/vms/event.ts";
import type { Waiting } from "./virtual-vms.ts";
import type { SimulatedNode } from "./node.ts";

const askEveryMs = 400;
const sendMs = { least: 50, most: 400 };

const mirrorMs = { least: 20, most: 800 };
/** Time after which a source notices that the target takes nothing. */
const silentMs = 2_000;
/** Records that a guest writes while its memory is sent. */
const lastRecords = 10;

/** `memory` identifies the complete memory of the guest, and `records` is the number of records on its disk. */
type Answer =
  | { readonly memory: string; readonly records: number; readonly origin: string | undefined }
  | { readonly refused: string };
type Reply = (answer: Answer, clock: number) => void;

interface Transfer {
  /** Replies to the latest request. */
  reply: Reply;
  answer: Answer | null;
}

export class MemoryTransfers {
  readonly #node: SimulatedNode;
  readonly #report: (event: VmEvent) => void;
  /** Transfers from this node, by connection and by id. */
  readonly #transfers = new Map<string, Transfer>();
  readonly #byId = new Map<number, Transfer>();

  constructor(node: SimulatedNode, report: (event: VmEvent) => void) {
    this.#node = node;
    this.#report = report;
  }

  /** Whether the memory of this VM is being sent from here. */
  isSending(uuid: string): boolean {
    return this.#node.host.pauseOf(uuid)?.has("leaving") === true;
  }

  /** At the target: repeats the request until the source answers. */
  fetch(request: Extract<Request, { kind: "fetch-memory" }>, waiting: Waiting): void {
    if (!waiting.isOpen()) return;
    const node = this.#node;
    const { from, question } = request;
    const { network, nodes } = node.world;
    const { incarnation, traceClock } = node;
    // A connection ends with the process, so its key contains the incarnation.
    const connection = `${node.id}/${incarnation}/${question.move}`;
    const reply: Reply = (answer, clock) =>
      network.carry(from, node.id, () =>
        node.runInIncarnation(incarnation, () => {
          node.observe(clock);
          this.#onReply(request, answer, waiting);
        }),
      );
    network.carry(node.id, from, () => {
      const source = nodes.get(from);
      source?.enter(() => source.parts?.vms.memory.asked(connection, question, traceClock, reply));
    });
    node.later(askEveryMs, () => this.fetch(request, waiting));
  }

  #onReply(
    { question: { uuid }, diskMib }: Extract<Request, { kind: "fetch-memory" }>,
    answer: Answer,
    waiting: Waiting,
  ): void {
    const { host } = this.#node;
    const process = host.processes.get(uuid);
    if (!waiting.isOpen() || process === undefined || host.trouble.receive === "hangs") return;
    if ("refused" in answer) return waiting.failed(answer.refused);
    if (host.trouble.receive === "fails") return waiting.failed("the driver cannot take the memory");
    process.memory = answer.memory;
    if (diskMib > 0) host.volumes.receive(uuid, answer.records, answer.origin);
    waiting.done({ pausedMs: 0, bytes: answer.memory.length });
  }

  /** At the source: handles a request of a target, which may be a repetition. */
  asked(connection: string, question: Omit<MemoryQuestion, "id">, clock: number, reply: Reply): void {
    this.#node.observe(clock);
    const known = this.#transfers.get(connection);
    if (known?.answer != null) return reply(known.answer, this.#node.traceClock);
    if (known !== undefined) return void (known.reply = reply);
    const transfer = { reply, answer: null };
    this.#transfers.set(connection, transfer);
    const id = this.#byId.size + 1;
    this.#byId.set(id, transfer);
    this.#report({ kind: "memory-asked", question: { ...question, id } });
  }

  /** At the source: sends the disk. What the guest writes later follows with the memory. */
  mirror(_question: MemoryQuestion, { done, failed }: Waiting): void {
    const { host, chance } = this.#node;
    if (host.trouble.send === undefined) this.#node.later(chance.between(mirrorMs.least, mirrorMs.most), () => done());
    else this.#node.later(silentMs, () => failed("the target takes nothing"));
  }

  send({ question: { uuid } }: Extract<Request, { kind: "send-memory" }>, waiting: Waiting): void {
    const { host, chance } = this.#node;
    const process = host.processes.get(uuid);
    process?.pause.add("leaving");
    if (host.trouble.send === "hangs") return;
    this.#node.later(chance.between(sendMs.least, sendMs.most), () => {
      if (!waiting.isOpen()) return;
      if (process === undefined || process.exit !== null || host.trouble.send === "fails")
        return waiting.failed("the driver cannot send the memory");
      if (!host.links.flush(uuid)) return waiting.failed("its second copy cannot be flushed");
      if (!host.images.flush(uuid)) return waiting.failed("its image cannot be flushed");
      host.suspend(process);
      waiting.done();
    });
  }

  answer({ question, ...effect }: Extract<VmEffect, { kind: "confirm-memory" | "refuse-memory" }>): void {
    const transfer = this.#byId.get(question.id);
    if (transfer === undefined) return;
    const { host, world } = this.#node;
    const memory = host.processes.get(question.uuid)?.memory ?? "";
    const omitted = world.planted?.disks === "last-part-omitted" ? lastRecords : 0;
    const records = Math.max(0, host.volumes.sync(question.uuid) - omitted);
    const origin = host.volumes.fileOf(question.uuid)?.origin;
    transfer.answer = effect.kind === "refuse-memory" ? { refused: effect.reason } : { memory, records, origin };
    transfer.reply(transfer.answer, this.#node.traceClock);
  }
}
