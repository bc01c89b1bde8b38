/**
 * The cluster remembers only the latest replies of a session, so the client limits how far its writes run ahead of the
 * oldest one without an answer.
 */

import { expect, onTestFinished, test, vi } from "vitest";
import { UserError } from "../../../src/base/errors.ts";
import type { SessionRequest } from "../../../src/transport/messages.generated.ts";
import type { SessionHandler, SessionStream } from "../../../src/transport/service.ts";
import { type Session, type SessionOptions, openSession } from "../../../src/transport/session.ts";
import { StateLog } from "../core/state-machine/state-log.ts";
import { type ServerOfTest, errorOf, handlersOf, startServer } from "./loopback.ts";

/** The daemon does nothing with a request, refuses it before it is in the log, or applies it and loses the answer. */
type Fault = "ignored" | "refused" | "answer lost" | undefined;

/** Starts a daemon that applies the writes of sessions to `log`. */
function startDaemon(log: StateLog, faultOf: (request: SessionRequest) => Fault): Promise<ServerOfTest> {
  const session = (stream: SessionStream): SessionHandler => {
    let client = "";
    return {
      request(request) {
        const { sequence, acknowledged, operation } = request;
        if (operation?.kind === "open") {
          client = operation.value;
          return stream.respond({ sequence, result: { kind: "opened", value: client } });
        }
        const fault = faultOf(request);
        if (fault === "ignored") return;
        if (operation?.kind === "get") return stream.respond({ sequence, result: { kind: "get", value: {} } });
        if (fault === "refused") return stream.refuse(sequence, new UserError("NO_LEADER", "an election is on"));
        const { reply } = log.send({
          client,
          sequence,
          acknowledged,
          command: { kind: "kv-put", key: "/a", value: "" },
        });
        if (fault === "answer lost") return;
        if (!reply.ok) return stream.refuse(sequence, new UserError(reply.code, reply.message));
        stream.respond({ sequence, result: { kind: "write", value: reply.value as { version: number } } });
      },
      ended: () => undefined,
    };
  };
  return startServer(handlersOf({ kv: { session } }));
}

function open(addresses: readonly string[], options: SessionOptions = {}): Session {
  const session = openSession(addresses, { timeoutMs: 25_000, ...options });
  onTestFinished(() => session.close());
  return session;
}

/** Makes `count` writes at once and returns their versions in order. */
async function write(session: Session, count: number): Promise<readonly number[]> {
  const written = await Promise.all(Array.from({ length: count }, () => session.put("/a", "")));
  return written.map(({ version }) => version).sort((one, other) => one - other);
}

function upTo(count: number): readonly number[] {
  return Array.from({ length: count }, (_, at) => at + 1);
}

test("a write that was refused temporarily is applied later, also if thousands of others wait", async () => {
  let refusals = 0;
  const faultOf = ({ sequence }: SessionRequest): Fault => (sequence === 206 && refusals++ < 3 ? "refused" : undefined);
  const daemon = await startDaemon(StateLog.started(), faultOf);
  expect(await write(open([daemon.address], { maxInFlight: 5_000 }), 4_000)).toEqual(upTo(4_000));
});

test("after a reconnect the client gets the lost answers, and each write is applied once", async () => {
  const log = StateLog.started();
  let latest = 0;
  const first = await startDaemon(log, ({ sequence }) => {
    latest = Math.max(latest, sequence);
    // The stream breaks after the client had time to send more than it may.
    if (sequence === 100 + 1_023) setTimeout(() => void first.close(), 100);
    return sequence % 100 === 0 ? "answer lost" : undefined;
  });
  const refused = new Set<number>();
  const second = await startDaemon(log, ({ sequence }) => {
    if (sequence % 150 !== 0 || refused.has(sequence)) return undefined;
    refused.add(sequence);
    return "refused";
  });
  expect(await write(open([first.address, second.address]), 4_000)).toEqual(upTo(4_000));
  expect(latest).toBe(100 + 1_023);
});

test("reads neither wait for earlier writes nor delay later ones", async () => {
  const deferred = new Set(["put 1", "get"]);
  const daemon = await startDaemon(StateLog.started(), ({ sequence, operation }) =>
    deferred.delete(operation?.kind === "get" ? "get" : `put ${sequence}`) ? "ignored" : undefined,
  );
  const session = open([daemon.address]);
  const ignored = [errorOf(session.put("/a", "")), errorOf(session.get("/a"))];
  await Promise.all(Array.from({ length: 3_000 }, () => session.get("/a")));
  expect(await write(session, 1_023)).toEqual(upTo(1_023));
  session.close();
  expect((await Promise.all(ignored)).map(({ code }) => code)).toEqual(["OUTCOME_UNKNOWN", "OUTCOME_UNKNOWN"]);
});

test("writes that wait for an earlier one are sent when that times out, or fail when they time out themselves", async () => {
  const log = StateLog.started();
  const daemon = await startDaemon(log, ({ sequence }) => (sequence === 1 ? "ignored" : undefined));
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] });
  onTestFinished(() => void vi.useRealTimers());
  const session = open([daemon.address], { timeoutMs: 1_000 });
  const first = errorOf(session.put("/a", ""));
  const early = write(session, 1_023);
  const late = errorOf(session.put("/a", ""));
  vi.advanceTimersByTime(500);
  const others = write(session, 100);
  expect(await early).toEqual(upTo(1_023));
  vi.advanceTimersByTime(500);
  expect((await first).code).toBe("OUTCOME_UNKNOWN");
  expect(await late).toMatchObject({
    code: "UNREACHABLE",
    message: "earlier requests were not answered within 1000 ms, so this one was not sent",
  });
  expect(await others).toEqual(Array.from({ length: 100 }, (_, at) => 1_024 + at));
});
