/**
 * `node start --daemon`: starts the daemon in its own session, so that it continues after the command, and waits until
 * it answers.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, fstatSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { UserError, isErrorCode } from "../../../base/errors.ts";
import { parseJson } from "../../../base/json.ts";
import { makeOwnDirectory } from "../../../base/os/own-directory.ts";
import { parseAddress } from "../../../transport/address.ts";
import { connectCommand } from "../../../transport/admin-socket.ts";
import type { NodeStatusResponse } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { userErrorOf } from "../../../client/session/user-error.ts";
import { DaemonSession, defaultRequestMs } from "../../../client/session/daemon-session.ts";
import { commandSession } from "../../session/command-session.ts";
import { daemonEnvironment } from "../../../base/os/file-threads.ts";

export interface LaunchOptions {
  /** The program and its arguments, without `--daemon`. */
  readonly command: readonly string[];
  readonly dataDir: string;
  /** The address at which the daemon will answer. */
  readonly address: string;
  readonly timeoutMs: number;
  readonly notify: (line: string) => void;
}

/** Starts the daemon. Resolves when it answers, and rejects with its error if it does not. */
export async function launchDaemon(options: LaunchOptions): Promise<Answer> {
  const { dataDir, address, timeoutMs, notify } = options;
  if (parseAddress(address, 0).port === 0) {
    throw new UserError(
      "INVALID_ARGUMENT",
      "with --daemon the port must be given: the command asks there whether the daemon has started",
      {
        next: "Give a port to --listen, or run the daemon in the foreground.",
      },
    );
  }
  makeOwnDirectory(dataDir);
  const logPath = join(dataDir, "daemon.log");
  const log = openSync(logPath, "a", 0o600);
  const logStart = fstatSync(log).size;
  const child = start(options.command, log);
  closeSync(log);
  const session = commandSession({ address, timeoutMs, notify });
  try {
    const status = await untilAnswering(session, child, () => reasonIn(logPath, logStart));
    child.unref();
    return launched(status, logPath);
  } catch (thrown) {
    // If the command reports a failure, the daemon must not be running later.
    child.kill("SIGKILL");
    throw thrown;
  } finally {
    session.close();
  }
}

function start([program = process.execPath, ...rest]: readonly string[], log: number): ChildProcess {
  return spawn(program, rest, { detached: true, stdio: ["ignore", log, log], env: daemonEnvironment() });
}

async function untilAnswering(
  session: DaemonSession,
  child: ChildProcess,
  reason: () => UserError,
): Promise<NodeStatusResponse> {
  return session.wait(
    async (_, options) => {
      if (child.exitCode !== null || child.signalCode !== null) throw reason();
      // A daemon outside a cluster may have only its Unix socket, which did not exist when the session began.
      const daemon = connectCommand(session.address, { timeoutMs: options.timeoutMs ?? defaultRequestMs });
      const status = await daemon.cluster
        .nodeStatus({ evenIfRetired: true }, options)
        .catch(whenReached)
        .finally(() => daemon.close());
      if (status === null) return { done: false, state: `process ${child.pid} is starting` };
      // Ignore the answer of another program at this address.
      if (status.pid === child.pid) return { done: true, value: status };
      return { done: false, state: `another daemon (pid ${status.pid}) answers at ${session.address}` };
    },
    `the daemon to answer at ${session.address}`,
    "See its log, daemon.log in the data directory.",
  );
}

function whenReached(thrown: unknown): null {
  if (userErrorOf(thrown)?.code === "UNREACHABLE") return null;
  throw thrown;
}

/** Returns why the daemon ended: the last lines of its log since `start`. An error is a line of JSON. */
export function reasonIn(logPath: string, start: number): UserError {
  const text = readFileSync(logPath).subarray(start).toString("utf8").trim();
  const next = `Its log is ${logPath}.`;
  const { code, message, ...details } = errorAtEnd(text) ?? {};
  if (code !== undefined && isErrorCode(code) && message !== undefined) {
    const known = Object.entries(details).filter(
      ([name, value]) => ["node", "group", "leader", "next"].includes(name) && typeof value === "string",
    );
    return new UserError(code, message, { next, ...Object.fromEntries(known) });
  }
  const lastLines = text.split("\n").slice(-8).join("\n");
  return new UserError(
    "FAILED",
    `the daemon ended at once${lastLines === "" ? " without an error message" : `:\n${lastLines}`}`,
    { next },
  );
}

function errorAtEnd(text: string): { code?: string; message?: string } | null {
  const begin = Math.max(text.lastIndexOf("\n{\n"), text.startsWith("{\n") ? 0 : -1);
  if (begin < 0) return null;
  const end = text.indexOf("\n}", begin);
  const value = parseJson(text.slice(begin, end + 2));
  return typeof value === "object" && value !== null && "error" in value ? (value.error as { code?: string }) : null;
}

function launched({ nodeId, name, address, pid, clusterId, retired }: NodeStatusResponse, log: string): Answer {
  const isNew = `it is not in a cluster yet: run \`blixard cluster init\` or \`blixard cluster join\` with --addr ${address}`;
  return {
    json: { nodeId, name, address, pid, clusterId: clusterId || null, log },
    notes: retired === null ? (clusterId === "" ? [isNew] : []) : [`warning: ${retired.message}. ${retired.next}`],
    text: () => `node ${name} started: pid ${pid}, ${address}, log ${log}`,
  };
}
