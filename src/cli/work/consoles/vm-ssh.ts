/** `vm ssh`: runs the user's `ssh` over a tunnel through the daemons. */

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { type Socket, createServer } from "node:net";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";

import { UserError } from "../../../base/errors.ts";
import type { VmSshRequest } from "../../../transport/messages.generated.ts";
import { feedInput } from "../../flags/exec-input.ts";
import type { DaemonSession } from "../../../client/session/daemon-session.ts";
import { proxyCommand } from "./ssh-settings.ts";

/** Carries bytes between these streams and the guest, until the guest ends the connection. */
export type Tunnel = (input: Readable, output: Writable) => Promise<void>;

/** Resolves when the SSH server of the guest has answered. */
export async function openTunnel(daemon: DaemonSession, request: Omit<VmSshRequest, "session">): Promise<Tunnel> {
  const session = randomUUID();
  const stream = daemon.stream((client, options) => client.vm.ssh({ ...request, session }, options));
  const chunks = stream[Symbol.asyncIterator]();
  if ((await chunks.next()).done === true) throw new UserError("FAILED", "the daemon has closed the tunnel at once");
  async function* fromGuest(): AsyncIterable<Buffer> {
    for (let chunk = await chunks.next(); chunk.done !== true; chunk = await chunks.next()) yield chunk.value.stdout;
  }
  return async (input, output) => {
    const received = pipeline(fromGuest(), output);
    await Promise.race([received, feedInput(daemon, session, input).then(() => received)]);
  };
}

export interface SshRun {
  readonly tunnel: Tunnel;
  /** The arguments of `ssh`, without a proxy. */
  readonly args: readonly string[];
  /** Return the output instead of printing it. */
  readonly captures: boolean;
}

export interface SshResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** A script that relays stdio to a Unix socket. It is the proxy for `ssh`, which cannot take an open connection. */
const joinSocket = `const s=require("net").connect(process.argv[1]);process.stdin.pipe(s).pipe(process.stdout);s.on("error",()=>{}).on("close",()=>process.stdin.destroy())`;

/** The exit status with which `ssh` reports an error of its own. */
const sshFailed = 255;

export async function runSsh({ tunnel, args, captures }: SshRun): Promise<SshResult> {
  const directory = await mkdtemp(join(tmpdir(), "blixard-"));
  const path = join(directory, "ssh.sock");
  let broken: unknown;
  const server = createServer({ allowHalfOpen: true }, (socket: Socket) => {
    server.close();
    void rm(directory, { recursive: true, force: true });
    tunnel(socket, socket).catch((error: unknown) => {
      broken = error;
      socket.destroy();
    });
  });
  try {
    await once(server.listen(path), "listening");
    const proxy = `ProxyCommand=${proxyCommand([process.execPath, "-e", joinSocket, path])}`;
    const result = await untilEnd(["-o", proxy, ...args], captures);
    if (result.code === sshFailed && broken instanceof UserError) throw broken;
    return result;
  } finally {
    server.close();
    await rm(directory, { recursive: true, force: true });
  }
}

async function untilEnd(args: readonly string[], captures: boolean): Promise<SshResult> {
  const child = spawn("ssh", args, { stdio: captures ? ["inherit", "pipe", "pipe"] : "inherit" });
  const output = [child.stdout, child.stderr].map((stream) => (stream === null ? "" : text(stream)));
  const [code, signal] = (await once(child, "close").catch((error: NodeJS.ErrnoException) => {
    throw new UserError(
      "FAILED",
      `ssh cannot be run: ${error.code === "ENOENT" ? "it is not installed" : error.code}`,
      {
        next: "Run: apt-get install -y openssh-client",
      },
    );
  })) as [number | null, NodeJS.Signals];
  const [stdout = "", stderr = ""] = await Promise.all(output.map(async (one) => one));
  return { code: code ?? 128 + constants.signals[signal], stdout, stderr };
}
