import { Client, Metadata, type ServiceError, credentials } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import { UserError } from "../../../src/base/errors.ts";
import { flag, frameOf, frameType, headerFrames } from "../../../src/transport/http2/frames.ts";
import { headerBlock } from "../../../src/transport/http2/header-block.ts";
import { type SessionRequest, kvMethods } from "../../../src/transport/messages.generated.ts";
import type { SessionHandler, SessionStream } from "../../../src/transport/service.ts";
import { type Session, type SessionOptions, openSession } from "../../../src/transport/session.ts";
import { encode } from "../../../src/transport/wire.ts";
import { writeSessionRequest } from "../../../src/transport/messages.generated.ts";
import { putAndHalfClose } from "./half-closed.ts";
import { rawClient, requestFields } from "./http2/raw-client.ts";
import { type ServerOfTest, errorOf, handlersOf, startServer, until } from "./loopback.ts";
import { startSlowDaemon } from "./slow-daemon.ts";

type Answer = (request: SessionRequest, stream: SessionStream) => void;

interface Daemon extends ServerOfTest {
  /** The received requests of all streams, in order. */
  readonly requests: SessionRequest[];
  readonly opened: string[];
  ended: number;
}

async function startDaemon(answer: Answer, address?: string, appliedIndex = 0): Promise<Daemon> {
  const requests: SessionRequest[] = [];
  const opened: string[] = [];
  const session = (stream: SessionStream): SessionHandler => ({
    request(request) {
      if (request.operation?.kind !== "open") {
        requests.push(request);
        answer(request, stream);
        return;
      }
      opened.push(request.operation.value);
      stream.respond({ sequence: 0, result: { kind: "opened", value: request.operation.value }, appliedIndex });
    },
    ended: () => (daemon.ended += 1),
  });
  const daemon: Daemon = {
    ...(await startServer(handlersOf({ kv: { session } }), address)),
    requests,
    opened,
    ended: 0,
  };
  return daemon;
}

function session(addresses: string | readonly string[], options: SessionOptions = {}): Session {
  const opened = openSession(addresses, { timeoutMs: 25_000, ...options });
  onTestFinished(() => opened.close());
  return opened;
}

const echo: Answer = ({ sequence, operation }, stream) => {
  if (operation?.kind === "get")
    stream.respond({ sequence, result: { kind: "get", value: { item: { key: operation.value.key } } } });
  else stream.respond({ sequence, result: { kind: "write", value: { index: sequence, version: 1 } } });
};

test("concurrent requests are sent in order, and each gets its own answer", async () => {
  const daemon = await startDaemon(echo);
  const program = session(daemon.address, { maxInFlight: 64 });
  const writes = Array.from({ length: 1000 }, (_, i) => program.put(`k${i}`, "v"));
  expect((await Promise.all(writes)).map(({ index }) => index)).toEqual(Array.from({ length: 1000 }, (_, i) => i + 1));
  expect(daemon.requests.map(({ sequence }) => sequence)).toEqual(Array.from({ length: 1000 }, (_, i) => i + 1));
  expect(daemon.opened).toEqual([program.name]);
  expect(await program.get("k")).toMatchObject({ item: { key: "k" } });
  expect(daemon.requests.at(-1)?.operation).toMatchObject({ kind: "get", value: { read: { consistent: true } } });
  // All earlier writes were answered before the next one is sent.
  await program.put("k", "v");
  expect(daemon.requests.at(-1)).toMatchObject({ sequence: 1001, acknowledged: 1001 });
});

test("every operation is sent with its arguments", async () => {
  const daemon = await startDaemon(echo);
  const program = session(daemon.address);
  await program.putIfAbsent("a", "1");
  await program.compareAndSwap("a", "2", { ifVersion: 0 });
  await program.compareAndSwap("a", "3", { ifValue: "2" });
  await program.delete("a");
  await program.delete("a", 7);
  await program.get("a", false);
  const request = null;
  expect(daemon.requests.map(({ operation }) => operation)).toEqual([
    { kind: "putIfAbsent", value: { request, key: "a", value: "1" } },
    { kind: "compareAndSwap", value: { request, key: "a", value: "2", ifVersion: 0, ifValue: null } },
    { kind: "compareAndSwap", value: { request, key: "a", value: "3", ifVersion: null, ifValue: "2" } },
    { kind: "delete", value: { request, key: "a", ifVersion: null } },
    { kind: "delete", value: { request, key: "a", ifVersion: 7 } },
    { kind: "get", value: { key: "a", read: { consistent: false, maxAgeMs: 0 } } },
  ]);
});

test("answers may come in any order, and `acknowledged` stops at the oldest request without an answer", async () => {
  const deferred: (() => void)[] = [];
  const daemon = await startDaemon((request, stream) => {
    if (request.sequence === 1) deferred.push(() => echo(request, stream));
    else echo(request, stream);
  });
  const program = session(daemon.address);
  const first = program.put("a", "1");
  await program.put("b", "2");
  await program.put("c", "3");
  expect(daemon.requests.map(({ acknowledged }) => acknowledged)).toEqual([1, 1, 1]);
  deferred[0]?.();
  expect(await first).toEqual({ index: 1, version: 1 });
  await program.put("d", "4");
  expect(daemon.requests.at(-1)?.acknowledged).toBe(4);
});

test("a refusal affects only its request, and after NO_LEADER the request is repeated with the same sequence", async () => {
  let attempts = 0;
  const daemon = await startDaemon((request, stream) => {
    if (request.sequence === 1) throw new UserError("CONFLICT", "version is 3", { next: "Read it again." });
    attempts += 1;
    if (attempts < 3) stream.refuse(request.sequence, new UserError("NO_LEADER", "an election is on"));
    else echo(request, stream);
  });
  const program = session(daemon.address);
  const refused = await errorOf(program.put("a", "1"));
  expect([refused.code, refused.message, refused.place]).toEqual([
    "CONFLICT",
    "version is 3",
    { next: "Read it again." },
  ]);
  expect(await program.put("b", "2")).toEqual({ index: 2, version: 1 });
  expect(daemon.requests.map(({ sequence }) => sequence)).toEqual([1, 2, 2, 2]);
});

test("when a daemon stops, the client sends its unanswered requests to the next one with the same sequences", async () => {
  const first = await startDaemon(
    (request, stream) => (request.sequence <= 10 ? echo(request, stream) : undefined),
    undefined,
    33,
  );
  const second = await startDaemon(echo, undefined, 99);
  const program = session([first.address, second.address]);
  const writes = Array.from({ length: 30 }, (_, i) => program.put(`k${i}`, "v"));
  await until(() => expect(first.requests).toHaveLength(30));
  await Promise.all(writes.slice(0, 10));
  await first.close();
  expect((await Promise.all(writes)).map(({ index }) => index)).toEqual(Array.from({ length: 30 }, (_, i) => i + 1));
  expect(second.requests.map(({ sequence }) => sequence)).toEqual(Array.from({ length: 20 }, (_, i) => i + 11));
  expect([first.opened, second.opened]).toEqual([[program.name], [program.name]]);
  // `opened` marks requests that may already have been applied, so that they are not taken for new ones if the session
  // was forgotten in the meantime.
  expect(new Set(first.requests.map(({ opened }) => opened))).toEqual(new Set([null]));
  expect(new Set(second.requests.map(({ opened }) => opened))).toEqual(new Set([33]));
  await program.put("new", "v");
  expect(second.requests.at(-1)?.opened).toBe(null);
  await until(() => expect(first.ended).toBe(1));
});

test("if the first daemon is not running, the client uses the second", async () => {
  const dead = await startDaemon(echo);
  await dead.close();
  const daemon = await startDaemon(echo);
  expect(await session([dead.address, daemon.address]).put("a", "1")).toEqual({ index: 1, version: 1 });
});

test("a slow daemon opens the session although the next one was tried as well", async () => {
  const first = await startSlowDaemon();
  const second = await startSlowDaemon();
  const answer = session([first.address, second.address]).get("k");
  await until(() => expect(second.connections).toHaveLength(1));
  first.resume((await startDaemon(echo)).address);
  expect((await answer).item?.key).toBe("k");
  expect(first.connections).toHaveLength(1);
  second.discard();
  await until(() => expect(second.connections[0]?.closed).toBe(true));
});

test("the client connects again to a daemon that restarts", async () => {
  const daemon = await startDaemon(echo);
  const program = session(daemon.address);
  await program.put("a", "1");
  await daemon.close();
  const again = program.put("b", "2");
  const revived = await startDaemon(echo, daemon.address);
  expect(await again).toEqual({ index: 2, version: 1 });
  expect(revived.requests.map(({ sequence }) => sequence)).toEqual([2]);
});

test("at its time limit a read fails with TIMEOUT, a write with OUTCOME_UNKNOWN, and a request that was not sent with UNREACHABLE", async () => {
  const daemon = await startDaemon(() => {});
  // On a slow machine, a short time limit may pass before anything is sent, so longer ones are tried.
  for (let timeoutMs = 150; ; timeoutMs *= 2) {
    const program = session(daemon.address, { timeoutMs });
    const both = [errorOf(program.put("a", "1")), errorOf(program.get("a"))];
    const codes = (await Promise.all(both)).map(({ code }) => code);
    if (daemon.requests.length === 0 && timeoutMs < 10_000) continue;
    expect(codes).toEqual(["OUTCOME_UNKNOWN", "TIMEOUT"]);
    break;
  }
  await daemon.close();
  expect((await errorOf(session(daemon.address, { timeoutMs: 50 }).put("a", "1"))).code).toBe("UNREACHABLE");
});

test("requests fail in a full, a closed and an expired session, and a session needs valid addresses", async () => {
  const daemon = await startDaemon(() => {});
  const program = session(daemon.address, { maxInFlight: 1, maxWaiting: 2 });
  const waiting = [errorOf(program.put("a", "1")), errorOf(program.put("b", "2"))];
  await until(() => expect(daemon.requests).toHaveLength(1));
  waiting.push(errorOf(program.put("c", "3")));
  expect((await errorOf(program.put("d", "4"))).code).toBe("OVERLOADED");
  program.close();
  expect((await Promise.all(waiting)).map(({ code }) => code)).toEqual([
    "OUTCOME_UNKNOWN",
    "OUTCOME_UNKNOWN",
    "OUTCOME_UNKNOWN",
  ]);
  expect((await errorOf(program.put("e", "5"))).code).toBe("OUTCOME_UNKNOWN");
  const gone = await startServer(
    handlersOf({
      kv: {
        session: (stream) => ({
          request: ({ sequence }) => stream.refuse(sequence, new UserError("SESSION_EXPIRED", "open another")),
          ended() {},
        }),
      },
    }),
  );
  expect((await errorOf(session(gone.address).put("a", "1"))).code).toBe("SESSION_EXPIRED");
  expect(() => openSession("nonsense")).toThrow(UserError);
  expect(() => openSession([])).toThrow(UserError);
});

test("the daemon stops reading a session when it has too many unanswered requests", { timeout: 900_000 }, async () => {
  const deferred: (() => void)[] = [];
  const daemon = await startDaemon((request, stream) => deferred.push(() => echo(request, stream)));
  const program = session(daemon.address, { maxInFlight: 20_000, timeoutMs: 100_000 });
  // Large enough that a batch contains only a few requests.
  const value = "v".repeat(10_000);
  const writes = Array.from({ length: 5000 }, (_, i) => program.put(`k${i}`, value));
  let served = 0;
  let most = 0;
  await until(() => expect(deferred.length).toBeGreaterThanOrEqual(1024));
  while (served < writes.length) {
    await until(() => expect(deferred.length).toBeGreaterThan(served));
    most = Math.max(most, deferred.length - served);
    deferred[served++]?.();
  }
  await Promise.all(writes);
  expect(most).toBeLessThan(1024 + 17 * 110);
});

test("a value or answer that is too large is refused, and the session continues", async () => {
  const keys: string[] = [];
  const daemon = await startDaemon(({ sequence, operation }, stream) => {
    const { key } = operation!.value as { readonly key: string };
    keys.push(key);
    stream.respond({
      sequence,
      result: { kind: "get", value: { item: { value: "ü".repeat(key === "b" ? 2.2e6 : 1) } } },
    });
  });
  const program = session(daemon.address);
  expect((await errorOf(program.put("a", "ü".repeat(2.2e6)))).code).toBe("MESSAGE_TOO_LARGE");
  await program.get("a");
  expect((await errorOf(program.get("b"))).code).toBe("MESSAGE_TOO_LARGE");
  await program.get("c");
  expect([daemon.opened.length, keys]).toEqual([1, ["a", "b", "c"]]);
});

test("a refusal to open a session reaches the client with its reason", async () => {
  const { address } = await startServer(
    handlersOf({
      kv: {
        session: () => {
          throw new UserError("SESSION_EXPIRED", "not here");
        },
      },
    }),
  );
  expect(await errorOf(session(address).put("a", "1"))).toMatchObject({ code: "SESSION_EXPIRED", message: "not here" });
});

test("an invalid request ends the session with the reason, and a bug ends it with a general error", async () => {
  const daemon = await startDaemon(() => {
    throw new Error("bug");
  });
  const client = new Client(`ipv4:${daemon.address}`, credentials.createInsecure());
  onTestFinished(() => client.close());
  const asIs = (bytes: Buffer): Buffer => bytes;
  const send = (bytes: Buffer): Promise<ServiceError> => {
    const call = client.makeBidiStreamRequest(kvMethods.session.path, asIs, asIs, new Metadata(), {});
    call.on("data", () => {});
    call.write(bytes);
    return new Promise((resolve) => call.on("error", (error) => resolve(error as ServiceError)));
  };
  expect((await send(Buffer.from([0xff]))).details).toBe("a request is malformed: a message is cut short");
  expect((await send(Buffer.alloc(0))).details).toContain("it has no operation");
  expect((await send(encode(writeSessionRequest, { operation: { kind: "get", value: {} } }))).details).toContain(
    "failed inside the daemon",
  );
  expect(daemon.reports).toMatchObject([{ error: { message: "bug" } }]);
});

test.each([0, 1, 300, 3000])(
  "a client that half-closes its stream after %i requests gets every answer, and then OK",
  async (count) => {
    const daemon = await startDaemon(
      (request, stream) => void setTimeout(() => echo(request, stream), request.sequence % 20),
    );
    const { answers, code } = await putAndHalfClose(daemon.address, "/k", count);
    expect([answers.length, new Set(answers.map(({ sequence }) => sequence)).size, code]).toEqual([
      count + 1,
      count + 1,
      0,
    ]);
    await until(() => expect(daemon.ended).toBe(1));
  },
);

test("a client that half-closes its stream within a request gets an error", async () => {
  const daemon = await startDaemon(echo);
  const { send, statusOf } = rawClient(daemon.address);
  const cutShort = frameOf(frameType.data, flag.endStream, 1, Buffer.from([0, 0, 0, 0, 9, 1]));
  send(headerFrames(1, 0, headerBlock(requestFields(kvMethods.session.path))), cutShort);
  await until(() => expect([statusOf(1), daemon.ended]).toEqual(["13", 1]));
});

test("a daemon that stops ends a half-closed session with the reason", async () => {
  const daemon = await startDaemon(() => {});
  const outcome = putAndHalfClose(daemon.address, "/k", 1);
  await until(() => expect(daemon.requests).toHaveLength(1));
  await daemon.close();
  expect(await outcome).toMatchObject({ answers: [{ result: { kind: "opened" } }], code: 14 });
  expect(daemon.ended).toBe(1);
});
