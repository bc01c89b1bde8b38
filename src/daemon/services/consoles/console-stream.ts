/**
 * Streams the console of a VM, a service or a task from any node. With `follow` the stream continues on the next worker
 * when the VM moves.
 */

import { getVm } from "../../../core/state-machine/state/query.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { isOver } from "../../../core/state-machine/model/vms/task-state.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import type { VmLogsChunk, VmLogsRequest } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { FollowedConsole } from "../../../drivers/guests/followed-console.ts";
import { requireCluster } from "../service-parts.ts";
import { vmNamed, type VmServiceParts } from "../vms/vm-service-parts.ts";
import { askOwner } from "./vm-streams.ts";

type Pieces = AsyncIterable<Buffer>;

const followPauseMs = 200;
/** Pause between two reads of an interactive console: too short to be noticed. */
const typingPauseMs = 20;
/** Time limit for getting the latest state on a node that does not have the VM. */
const latestMs = 1_000;
/** Time to wait for a worker that does not answer. It is longer than its VMs need to start elsewhere. */
const lostWorkerMs = 300_000;
const retryPauseMs = 500;
/** More lines than any console has. */
const allLines = 1_000_000;
/** Number of sent bytes that are remembered, to find the position when the same console is opened again. */
const rememberedBytes = 4_096;

export async function* consoleOf(
  parts: VmServiceParts,
  request: VmLogsRequest,
  context: CallContext,
): AsyncIterable<Init<VmLogsChunk>> {
  requireCluster(parts);
  for await (const text of new ConsoleStream(parts, request, context).pieces()) yield { text };
}

class ConsoleStream {
  readonly #parts: VmServiceParts;
  readonly #request: VmLogsRequest;
  readonly #context: CallContext;
  /** The last bytes that were sent, and the run of the VM that wrote them. */
  #sent: { readonly run: string; readonly bytes: Buffer } | null = null;

  constructor(parts: VmServiceParts, request: VmLogsRequest, context: CallContext) {
    this.#parts = parts;
    this.#request = request;
    this.#context = context;
  }

  async *pieces(): Pieces {
    const { follow } = this.#request;
    const { uuid } = vmNamed(this.#parts, this.#request.name);
    let request = this.#request;
    let lostAtMs: number | null = null;
    for (let vm = await this.#latest(); vm?.uuid === uuid; vm = await this.#latest()) {
      const isHere = vm.owner === this.#parts.self;
      try {
        for await (const piece of isHere ? this.#local(vm, request) : this.#remote(vm, request)) {
          lostAtMs = null;
          yield piece;
        }
        // A remote worker follows the console itself, so the end of its stream is the end.
        if (!follow || !isHere || this.#context.signal.aborted || this.#isEnded(vm)) return;
      } catch (error) {
        lostAtMs ??= performance.now();
        const isLate = performance.now() - lostAtMs > lostWorkerMs;
        if (!follow || this.#sent === null || isLate || this.#context.signal.aborted) throw error;
        await this.#parts.requests.nextChange(retryPauseMs);
      }
      request = { ...this.#request, tail: allLines };
    }
  }

  /**
   * Returns the latest record of the VM. If this node does not have the VM, it asks the leader first: nodes with old
   * state could forward the request to each other.
   */
  async #latest(): Promise<VmRecord | undefined> {
    const known = (): VmRecord | undefined => getVm(this.#parts.groupMember.state, this.#request.name);
    if (known()?.owner !== this.#parts.self) await this.#parts.requests.linearize(latestMs).catch(ignore("no-quorum"));
    return known();
  }

  /** Returns true if nothing more will be written. */
  #isEnded({ uuid }: VmRecord): boolean {
    const vm = getVm(this.#parts.groupMember.state, this.#request.name);
    return vm?.uuid !== uuid || isOver(vm);
  }

  /**
   * Reads the console on this node. With `follow` it ends when the VM has moved or was deleted, or when the task has
   * ended.
   */
  async *#local(vm: VmRecord, { tail, follow, interactive }: VmLogsRequest): Pieces {
    const console = new FollowedConsole(
      this.#parts.runDirectory(vm.uuid),
      tail === 0 && !interactive ? undefined : tail,
    );
    for (;;) {
      const isLast =
        !follow || this.#isEnded(vm) || getVm(this.#parts.groupMember.state, vm.spec.name)?.owner !== this.#parts.self;
      const bytes = await console.read();
      if (bytes.length > 0) yield this.#recordSent(vm, bytes);
      if (isLast || this.#context.signal.aborted) return;
      await new Promise((resolve) => setTimeout(resolve, interactive ? typingPauseMs : followPauseMs));
    }
  }

  async *#remote(vm: VmRecord, request: VmLogsRequest): Pieces {
    let isFirst = true;
    const chunks = askOwner(this.#parts, vm, this.#context, (owner, options) => owner.vm.logs(request, options));
    for await (const { text } of chunks) {
      const bytes = isFirst ? this.#unsent(vm, Buffer.from(text)) : Buffer.from(text);
      isFirst = false;
      if (bytes.length > 0) yield this.#recordSent(vm, bytes);
    }
  }

  #recordSent(vm: VmRecord, bytes: Buffer): Buffer {
    const run = runOf(getVm(this.#parts.groupMember.state, vm.spec.name) ?? vm);
    const before = this.#sent?.run === run ? this.#sent.bytes : Buffer.alloc(0);
    this.#sent = { run, bytes: Buffer.concat([before, bytes]).subarray(-rememberedBytes) };
    return bytes;
  }

  /** Returns the part of `bytes` that was not sent before the connection to the same worker broke. */
  #unsent(vm: VmRecord, bytes: Buffer): Buffer {
    if (this.#sent === null || this.#sent.run !== runOf(vm)) return bytes;
    const at = bytes.lastIndexOf(this.#sent.bytes);
    return at < 0 ? bytes : bytes.subarray(at + this.#sent.bytes.length);
  }
}

function runOf({ owner, generation }: VmRecord): string {
  return `${owner} ${generation}`;
}
