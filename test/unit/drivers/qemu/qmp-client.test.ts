import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync } from "node:fs";
import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";

import { QmpClient } from "../../../../src/drivers/qemu/qmp-client.ts";

const greeting = '{"QMP": {"version": {}, "capabilities": ["oob"]}}\r\n';

describe("the QMP client", () => {
  let root: string;
  let dir: { path: string };
  let server: Server;
  let descriptor: number;
  let sockets: Socket[];

  /** A simulated QEMU that answers each line with `answer`, or not at all if it returns null. */
  async function qemu(
    answer: (command: { execute: string; id: number }) => string | null,
    first = greeting,
  ): Promise<void> {
    server = createServer((socket) => {
      sockets.push(socket);
      socket.on("error", () => undefined);
      socket.write(first);
      let text = "";
      socket.setEncoding("utf8").on("data", (piece: string) => {
        const lines = (text + piece).split("\n");
        text = lines.pop() ?? "";
        for (const line of lines) {
          const reply = answer(JSON.parse(line));
          if (reply !== null) socket.write(reply);
        }
      });
    });
    // Like QEMU: the socket is bound with a short path and found with a long one.
    server.listen(`/proc/self/fd/${descriptor}/qmp.sock`);
    await once(server, "listening");
  }

  const acceptCapabilities = ({ execute, id }: { execute: string; id: number }) =>
    execute === "qmp_capabilities" ? `{"return": {}, "id": ${id}}\r\n` : null;

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "blixard-qmp-"));
    dir = { path: join(root, "deep".repeat(50)) };
    sockets = [];
    mkdirSync(dir.path);
    descriptor = openSync(dir.path, "r");
  });
  afterEach(async () => {
    for (const socket of sockets) socket.destroy();
    if (server?.listening) await new Promise((resolve) => server.close(resolve));
    closeSync(descriptor);
    rmSync(root, { recursive: true });
  });

  const connect = (deadlineMs = 5_000, onEnd = () => {}) => QmpClient.connect(dir, "qmp.sock", deadlineMs, onEnd);

  test("matches answers to concurrent commands, and ignores events", async () => {
    await qemu(({ execute, id }) => `{"event": "RESUME"}\r\n{"return": "${execute}", "id": ${id}}\r\n`);
    const client = await connect();
    const answers = await Promise.all([client.execute("stop", {}, 5_000), client.execute("cont", {}, 5_000)]);
    expect(answers).toEqual(["stop", "cont"]);
    client.close();
  });

  test.each([[["oob"]], [[]]])("enables only the capabilities that QEMU offers: %j", async (capabilities) => {
    const sent: object[] = [];
    const answer = (command: { id: number }): string => (sent.push(command), `{"return": {}, "id": ${command.id}}\n`);
    await qemu(answer, `${JSON.stringify({ QMP: { capabilities } })}\n`);
    const client = await connect();
    const { kind } = await client.ask("yank", {}, 5_000, true);
    client.close();
    expect(sent[0]).toMatchObject({ arguments: { enable: capabilities } });
    expect([kind, sent.length]).toEqual(capabilities.length === 0 ? ["refused", 1] : ["ok", 2]);
  });

  test("an error of QEMU rejects the command with its reason", async () => {
    await qemu(({ execute, id }) =>
      execute === "qmp_capabilities"
        ? `{"return": {}, "id": ${id}}\n`
        : `{"error": {"class": "CommandNotFound"}, "id": ${id}}\n`,
    );
    const client = await connect();
    await expect(client.execute("dance", {}, 5_000)).rejects.toThrowError(/CommandNotFound/);
    client.close();
  });

  test("a command without an answer fails at its deadline, and a late answer is ignored", async () => {
    let late = 0;
    await qemu(({ execute, id }) => {
      if (execute === "query-status") return (void (late = id), null);
      return execute === "stop"
        ? `{"return": "late", "id": ${late}}\n{"return": "now", "id": ${id}}\n`
        : acceptCapabilities({ execute, id });
    });
    const client = await connect();
    await expect(client.execute("query-status", {}, 50)).rejects.toThrowError(/within 50 ms/);
    expect(await client.execute("stop", {}, 5_000)).toBe("now");
    client.close();
  });

  test("a command is not late while QEMU answers those before it", async () => {
    await qemu(acceptCapabilities);
    const client = await connect();
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const answers = ["stop", "cont", "quit"].map((command) => client.ask(command, {}, 1_000));
    for (const [index, answer] of answers.entries()) {
      vi.advanceTimersByTime(900);
      sockets[0]!.write(`{"return": {}, "id": ${index + 2}}\n`);
      expect(await answer).toEqual({ kind: "ok", value: {} });
    }
    client.close();
  });

  test("connecting fails at the deadline if QEMU serves another client and sends no greeting", async () => {
    await qemu(acceptCapabilities, "");
    await expect(connect(50)).rejects.toThrowError(/greeting within 50 ms/);
  });

  test("another protocol is refused", async () => {
    await qemu(acceptCapabilities, "SSH-2.0-OpenSSH\r\n");
    await expect(connect()).rejects.toThrowError(/not a QMP message: SSH/);
  });

  test("an endless message is refused", async () => {
    await qemu(acceptCapabilities, "x".repeat(2 * 1024 * 1024));
    await expect(connect()).rejects.toThrowError(/too long/);
  });

  test("waiting commands fail at once when QEMU closes the connection", async () => {
    await qemu(acceptCapabilities);
    let ended = 0;
    const client = await connect(5_000, () => ended++);
    const waiting = expect(client.execute("quit", {}, 60_000)).rejects.toThrowError(/closed|ECONNRESET/);
    for (const socket of sockets) socket.destroy();
    await waiting;
    await expect(client.execute("stop", {}, 60_000)).rejects.toThrowError();
    await expect.poll(() => ended).toBe(1);
  });

  test("connecting fails at once without a socket", async () => {
    await expect(connect()).rejects.toThrowError(/ENOENT/);
  });
});
