/** `vm console`: connects a terminal or a pipe to the serial line of a guest. */

import { fstatSync } from "node:fs";
import type { Readable } from "node:stream";
import { UserError } from "../../../base/errors.ts";
import type { DaemonSession } from "../../../client/session/daemon-session.ts";
import { notify, write } from "../../terminal/output.ts";

/** Ctrl-], as in virsh and telnet. */
const escape = 0x1d;
/** After the end of piped input, the command exits when the guest has written nothing for this time. */
const silenceMs = 2_000;

export interface Typing {
  readonly input: Readable & { readonly isTTY?: boolean; setRawMode?(raw: boolean): unknown };
  /** The input is a pipe or a file, so the command ends after its end. */
  readonly piped: boolean;
}

/** Opens stdin. Throws if it is neither a terminal nor a pipe. */
export function openTyping(): Typing {
  if (process.stdin.isTTY) return { input: process.stdin, piped: false };
  const stdin = fstatSync(0);
  if (stdin.isFIFO() || stdin.isFile() || stdin.isSocket()) return { input: process.stdin, piped: true };
  throw new UserError(
    "INVALID_ARGUMENT",
    "stdin is neither a terminal nor a pipe, so the console would have no input",
    {
      next: "Read the console with `blixard vm logs -f NAME`, or pipe in the input.",
    },
  );
}

/** Resolves when the user has pressed Ctrl-], the piped input was answered, or the VM has ended. */
export async function attachConsole(
  daemon: DaemonSession,
  name: string,
  tail: number,
  { input, piped }: Typing,
): Promise<void> {
  let lastOutputMs = performance.now();
  const session = { isOver: false };
  const chunks = daemon.stream((client, options) =>
    client.vm.logs({ name, tail, follow: true, interactive: true }, options),
  );
  const output = chunks[Symbol.asyncIterator]();
  const showOutput = async (): Promise<void> => {
    for (let next = await output.next(); next.done !== true && !session.isOver; next = await output.next()) {
      lastOutputMs = performance.now();
      await write(next.value.text);
    }
  };
  const type = async (): Promise<void> => {
    for await (const chunk of input) {
      const typed = Buffer.from(chunk as Uint8Array);
      const left = piped ? -1 : typed.indexOf(escape);
      const data = left < 0 ? typed : typed.subarray(0, left);
      if (data.length > 0) await daemon.once((client, options) => client.vm.type({ name, data }, options));
      lastOutputMs = performance.now();
      if (left >= 0) return;
    }
    while (performance.now() - lastOutputMs < silenceMs) await new Promise((resolve) => setTimeout(resolve, 50));
  };
  if (!piped) notify(`at the console of VM ${name}; leave with Ctrl-]`);
  if (!piped) input.setRawMode?.(true);
  try {
    await Promise.race([showOutput(), type()]);
  } finally {
    session.isOver = true;
    if (!piped) input.setRawMode?.(false);
    input.destroy();
    void output.return?.();
  }
}
