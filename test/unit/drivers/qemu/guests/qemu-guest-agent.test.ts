import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";

import { logUnexpectedErrors } from "../../../../../src/base/os/expected-errors.ts";
import { hangMs } from "../../../../../src/base/time-limits.ts";
import { largestBodyBytes } from "../../../../../src/transport/channel.ts";
import { GuestClock } from "../../../../../src/drivers/guests/guest-clock.ts";
import { LongPauses } from "../../../../../src/drivers/qemu/guests/long-pauses.ts";
import { guestAgentSocket, QemuGuestAgent } from "../../../../../src/drivers/qemu/guests/qemu-guest-agent.ts";

/** Answers requests as qemu-ga does, one connection at a time. */
class FakeAgent {
  readonly requests: { execute: string; arguments: Record<string, unknown> }[] = [];
  readonly #answers: Record<string, (args: unknown) => object | null>;
  readonly server: Server;

  constructor(path: string, answers: Record<string, (args: unknown) => object | null>) {
    this.#answers = answers;
    this.server = createServer((socket) => {
      socket.write('{"return": {}}\n'); // the answer to an interrupted request
      let text = "";
      socket.on("error", () => undefined);
      socket.on("data", (data) => {
        const lines = (text + data.toString("latin1")).split("\n");
        text = lines.pop()!;
        for (const line of lines) socket.write(this.#answer(line));
      });
    }).listen(path);
  }

  #answer(line: string): Buffer | string {
    const request = JSON.parse(line.replace(/^\xff/, ""));
    if (request.execute === "guest-sync-delimited") {
      expect(line.startsWith("\xff")).toBe(true);
      return Buffer.from(`\xff{"return": ${request.arguments.id}}\n`, "latin1");
    }
    this.requests.push(request);
    const answer = this.#answers[request.execute]?.(request.arguments) ?? null;
    return answer === null ? "" : `${JSON.stringify(answer)}\n`;
  }
}

let directory: string;
let agent: QemuGuestAgent;
let fake: FakeAgent | undefined;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "blixard-ga-"));
  agent = new QemuGuestAgent("web", { path: directory });
});
afterEach(() => {
  agent.close();
  fake?.server.close();
  rmSync(directory, { recursive: true });
});

const serve = (answers: Record<string, (args: unknown) => object | null>): FakeAgent =>
  (fake = new FakeAgent(join(directory, guestAgentSocket), answers));

async function run(argv: readonly string[], signal = new AbortController().signal): Promise<unknown[]> {
  const output: unknown[] = [];
  for await (const piece of agent.run(argv, signal))
    output.push(piece.kind === "exit" ? piece.code : [piece.kind, piece.data.toString()]);
  return output;
}

test("the traffic of a guest is that of the interfaces with statistics, and a silent agent is left alone", async () => {
  const statistics = { "rx-bytes": 5, "tx-bytes": 7 };
  const answers = [{ return: [{ name: "lo" }, { "hardware-address": "52:54:00:AB:00:01", statistics }] }];
  const { requests } = serve({ "guest-network-get-interfaces": () => answers.shift() ?? null });
  expect(await agent.traffic()).toMatchObject([{ device: "52:54:00:ab:00:01", input: 5, output: 7 }]);
  expect([await agent.traffic(), await agent.traffic(), requests.length]).toEqual([[], [], 2]);
});

test("the clock of a guest is set to the time at which its agent listens, and a refusal is no error", async () => {
  const { requests } = serve({ "guest-set-time": () => ({ error: { desc: "hwclock failed" } }) });
  const beforeMs = Date.now();
  await agent.clockSetters[0]!();
  const setMs = Math.round(Number(requests[0]?.arguments["time"]) / 1e6);
  expect([setMs >= beforeMs, setMs <= Date.now()]).toEqual([true, true]);
});

test.for([
  [0, []],
  [30_000, ["date"]],
] as const)("a clock that is %i ms behind after a refusal is set with %j", async ([lagMs, programs]) => {
  const { requests } = serve({
    "guest-set-time": () => ({ error: { desc: "hwclock failed" } }),
    "guest-get-time": () => ({ return: (Date.now() - lagMs) * 1e6 }),
    "guest-exec": () => ({ return: { pid: 7 } }),
    "guest-exec-status": () => ({ return: { exited: true, exitcode: 0 } }),
  });
  const clock = new GuestClock(agent);
  await clock.set();
  clock.close();
  expect(clock.problem).toBe(lagMs === 0 ? undefined : "its clock is 30 s behind");
  expect(requests.flatMap((request) => request.arguments["path"] ?? [])).toEqual(programs);
});

test.for([
  ["goes away", (): null => (agent.close(), null)],
  ["has forgotten it", () => ({ error: { desc: "Invalid parameter 'pid'" } })],
] as const)("an agent that starts `date` and then %s is no unexpected error", async ([, status]) => {
  const logged: string[] = [];
  logUnexpectedErrors((text) => logged.push(text));
  onTestFinished(() => logUnexpectedErrors(() => undefined));
  serve({ "guest-exec": () => ({ return: { pid: 7 } }), "guest-exec-status": status });
  await agent.clockSetters[1]!();
  expect(logged).toEqual([]);
});

test("only the end of a long pause, or of one that began before this daemon, sets the clock", () => {
  const pauses = new LongPauses();
  const ends: number[] = [];
  const note = (event: string, nowMs: number): void => {
    pauses.onEnd = () => void ends.push(nowMs);
    pauses.noteEvent(event, nowMs);
  };
  note("RESUME", 10_000);
  note("STOP", 20_000);
  note("RESUME", 20_300);
  note("STOP", 30_000);
  note("RESUME", 35_000);
  pauses.noteEarlierPause();
  note("RESUME", 36_000);
  expect(ends).toEqual([35_000, 36_000]);
});

describe("a command in a guest with QEMU's agent", () => {
  const endingWith = (state: object) =>
    serve({
      "guest-exec": () => ({ return: { pid: 7 } }),
      "guest-exec-status": () => ({ return: { exited: true, exitcode: 0, ...state } }),
    });

  test("gives long output in pieces that fit into a message", async () => {
    const text = "0123456789".repeat(600_000);
    endingWith({ "out-data": Buffer.from(text).toString("base64") });
    const output = await run(["dump"]);
    expect(output.pop()).toBe(0);
    const pieces = (output as [string, string][]).map(([, piece]) => piece);
    expect(pieces.join("") === text).toBe(true);
    expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(largestBodyBytes);
  });

  test.for(["out", "err"])("has no exit code if the agent has cut std%s", async (stream) => {
    endingWith({ [`${stream}-data`]: btoa("part"), [`${stream}-truncated`]: true });
    await expect(run(["dump"])).rejects.toThrow(`keeps only 16 MiB of std${stream}; the command has exited with 0`);
  });

  test("fails at 16 MiB of output, also if the agent says that it has cut nothing", async () => {
    endingWith({ "out-data": Buffer.alloc(16 << 20).toString("base64"), "out-truncated": false });
    await expect(run(["dump"])).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE" });
  });

  test("outlasts a backup, during which the agent refuses everything about commands", async () => {
    let state = "before";
    const unlessFrozen = (answer: () => object) => () =>
      state === "frozen" ? { error: { desc: "the agent is in frozen state" } } : { return: answer() };
    const { requests } = serve({
      "guest-exec": unlessFrozen(() => ({ pid: 7 })),
      "guest-exec-status": unlessFrozen(() => ({ exited: state === "thawed", exitcode: 0 })),
      "guest-fsfreeze-freeze": () => ((state = "frozen"), { return: 1 }),
      "guest-fsfreeze-thaw": () => ((state = "thawed"), { return: 1 }),
    });
    const commands = [run(["sleep", "60"])];
    await expect.poll(() => requests.length).toBeGreaterThan(1);
    await agent.whileFrozen(async () => {
      commands.push(run(["true"]));
      await agent.answers(100); // its request follows that of the command
    });
    expect(await Promise.all(commands)).toEqual([[0], [0]]);
  });

  test("returns its output and its exit code when it has ended", async () => {
    let polls = 0;
    const { requests } = serve({
      "guest-exec": () => ({ return: { pid: 7 } }),
      "guest-exec-status": () => ({
        return: ++polls < 3 ? { exited: false } : { exited: true, exitcode: 3, "out-data": "aGk=", "err-data": "b2g=" },
      }),
    });
    expect(await run(["ls", "-l", "/a b"])).toEqual([["stdout", "hi"], ["stderr", "oh"], 3]);
    expect(requests[0]!.arguments).toEqual({ path: "ls", arg: ["-l", "/a b"], "capture-output": true });
  });

  test("that does not exist has the exit code of a shell, and the agent's reason", async () => {
    serve({ "guest-exec": () => ({ error: { class: "GenericError", desc: "No such file or directory" } }) });
    expect(await run(["missing"])).toEqual([["stderr", "No such file or directory\n"], 127]);
  });

  test("is killed when the caller gives up", async () => {
    const { requests } = serve({
      "guest-exec": () => ({ return: { pid: 7 } }),
      "guest-exec-status": () => ({ return: { exited: false } }),
    });
    await expect(run(["sleep", "100"], AbortSignal.timeout(50))).rejects.toThrow();
    expect(requests.at(-1)).toMatchObject({ execute: "guest-exec", arguments: { path: "kill", arg: ["7"] } });
  });
});

describe("the file systems of a guest with QEMU's agent", () => {
  test("are frozen while the disk is held, and thawed also after a failure", async () => {
    const { requests } = serve({
      "guest-fsfreeze-freeze": () => ({ return: 2 }),
      "guest-fsfreeze-thaw": () => ({ return: 2 }),
    });
    const order = (): string[] => requests.map(({ execute }) => execute.slice("guest-fsfreeze-".length));
    const taken = agent.whileFrozen(async () => expect(order()).toEqual(["freeze"]));
    expect(await taken).toEqual({ frozen: true, warning: "" });
    await expect(agent.whileFrozen(() => Promise.reject(new Error("no room")))).rejects.toThrow("no room");
    expect(order()).toEqual(["freeze", "thaw", "freeze", "thaw"]);
  });

  test("that cannot be frozen cause a warning, and the disk is held nevertheless", async () => {
    serve({
      "guest-fsfreeze-freeze": () => ({ error: { desc: "not supported" } }),
      "guest-fsfreeze-thaw": () => ({ return: 0 }),
    });
    let isTaken = false;
    const { frozen, warning } = await agent.whileFrozen(async () => void (isTaken = true));
    expect([frozen, isTaken]).toEqual([false, true]);
    expect(warning).toContain("not supported");
  });
});

test("the network interfaces are those that the agent reports, and none if it refuses", async () => {
  const eth0 = {
    name: "eth0",
    "hardware-address": "52:54:00:00:00:01",
    "ip-addresses": [{ "ip-address": "10.0.0.5" }],
  };
  const answers = [{ return: [eth0, { name: "sit0" }] }, { error: { class: "CommandNotFound", desc: "disabled" } }];
  serve({ "guest-network-get-interfaces": () => answers.shift()! });
  expect(await agent.interfaces()).toEqual([
    { mac: "52:54:00:00:00:01", addresses: ["10.0.0.5"] },
    { mac: "", addresses: [] },
  ]);
  expect(await agent.interfaces()).toEqual([]);
});

test("a guest that needs long to freeze finds the request to thaw when it is done", async () => {
  let received = "";
  const server = createServer((socket) => {
    socket
      .on("error", () => undefined)
      .on("data", (data) => {
        const text = data.toString("latin1");
        const id = /"id":(\d+)/.exec(text)?.[1];
        // As long as the agent freezes, it answers nothing.
        if (!received.includes("guest-fsfreeze-freeze")) socket.write(`{"return": ${id}}\n`);
        received += text;
      });
  }).listen(join(directory, guestAgentSocket));
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => {
    vi.useRealTimers();
    server.close();
  });
  const held = agent.whileFrozen(async () => undefined);
  await vi.waitFor(() => expect(received).toContain("guest-fsfreeze-thaw"), { timeout: 5_000, interval: 1_000 });
  await vi.advanceTimersByTimeAsync(20_000);
  expect(await held).toMatchObject({ frozen: false, warning: expect.stringContaining("could not be frozen") });
});

test("a guest without an agent does not answer, though its socket accepts connections", async () => {
  serve({});
  expect(await agent.answers(50)).toBe(false);
});

test("a guest whose agent never got the request to freeze is not asked to thaw", async () => {
  let received = "";
  const server = createServer((socket) => {
    socket.on("error", () => undefined).on("data", (data) => (received += data.toString("latin1")));
  }).listen(join(directory, guestAgentSocket));
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => {
    vi.useRealTimers();
    server.close();
  });
  let freeze: unknown;
  void agent.whileFrozen(async () => undefined).then((result) => (freeze = result));
  await vi.waitFor(() => expect(received).toContain("guest-sync-delimited"));
  await vi.advanceTimersByTimeAsync(10_000);
  await vi.waitFor(() => expect(freeze).toMatchObject({ warning: expect.stringContaining("no guest agent answers") }));
  expect(received).not.toContain("guest-fsfreeze");
});

test("a guest is asked to thaw until its agent answers", async () => {
  const answers = [null, { return: 1 }];
  serve({
    "guest-fsfreeze-freeze": () => ({ return: 1 }),
    "guest-fsfreeze-thaw": () => answers.shift() ?? null,
  });
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const held = agent.whileFrozen(async () => undefined);
  while (answers.length === 2) await new Promise(setImmediate);
  vi.advanceTimersByTime(10_000);
  await held;
  vi.useRealTimers();
  await expect.poll(() => answers, { timeout: 60_000 }).toEqual([]);
});

test("the outcome of a command is unknown if the agent has got it, and stays silent", async () => {
  const { requests } = serve({});
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const failed = expect(run(["reboot"])).rejects.toMatchObject({ code: "OUTCOME_UNKNOWN" });
  while (requests.length === 0) await new Promise(setImmediate);
  vi.advanceTimersByTime(hangMs);
  await failed;
});
