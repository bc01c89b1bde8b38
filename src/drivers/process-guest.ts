// Guest program of the process driver. It implements the guest contract: it prints a line on its console when it is
// ready, prints ticks, and shuts down on SIGTERM. It writes a file about how it ended, so that this is known even if
// the daemon was not running.
//
// `node --input-type=module -` reads this file on stdin, both from the sources and from the build. So it must be plain
// JavaScript, without type annotations (default values define the types), and may import only modules of Node.
//
//     node --input-type=module - -uuid UUID -name NAME [blixard.test=WORD[:SECONDS]]...

import { spawn } from "node:child_process";
import { appendFileSync, renameSync, writeFileSync } from "node:fs";
import { createServer, Socket } from "node:net";
import { constants } from "node:os";
import { createInterface } from "node:readline";

const name = process.argv[process.argv.indexOf("-name") + 1];

function print(text = "") {
  appendFileSync("console.log", `blixard-guest: ${text}\n`, { mode: 0o600 });
}

function end(shutdown = "", signal = "", code = 0) {
  writeFileSync("guest-exit.json.new", `${JSON.stringify({ shutdown, signal })}\n`, { mode: 0o600 });
  renameSync("guest-exit.json.new", "guest-exit.json");
  process.exit(code);
}

function panic() {
  print("panic");
  end("guest-panic", "", 1);
}

// Behaviour that tests request. Seconds count from the ready line.
let ignoresStop = false;
let silent = false;
// User and working directory of commands. Default: those of this process.
let user = {};
for (const argument of process.argv.slice(2)) {
  const [word, seconds] = argument.replace(/^blixard\.test=/, "").split(":");
  const [, uid, gid, cwd] = /^blixard\.user=(\d+):(\d+):(.*)$/.exec(argument) ?? [];
  if (uid !== undefined) user = { uid: Number(uid), gid: Number(gid), cwd };
  if (word === "ignore-stop") ignoresStop = true;
  if (word === "never-ready") silent = true;
  if (word === "poweroff-after") setTimeout(() => end("guest-shutdown"), Number(seconds) * 1000);
  if (word === "panic-after") setTimeout(panic, Number(seconds) * 1000);
}

for (const signal of ["SIGTERM", "SIGINT"]) {
  process.on(signal, () => {
    if (ignoresStop) return print(`ignores ${signal}`);
    print(`shutdown by ${signal}`);
    end("host-signal", signal);
  });
}

// The agent; guest-agent.ts describes the protocol. Commands run on the host, without isolation.
const commands = new Map();

function handle(socket = new Socket(), line = "") {
  const [id = "", verb, ...words] = line.split(" ");
  const answer = (text = "") => void socket.write(`${id} ${text}\n`);
  if (verb === "hello") answer("hello");
  if (verb === "kill") {
    const pid = commands.get(id)?.pid;
    if (pid !== undefined) process.kill(-pid, "SIGKILL");
  }
  if (verb === "i" || verb === "z") {
    const stdin = commands.get(id)?.stdin;
    if (verb === "z") stdin?.end();
    else stdin?.write(Buffer.from(words[0] ?? "", "base64"), (error = undefined) => error ?? answer("a"));
  }
  if (verb !== "run" && verb !== "pipe") return;
  const [program = "", ...rest] = words.map((word) => Buffer.from(word.slice(1), "base64").toString());
  const child = spawn(program, rest, {
    ...user,
    stdio: [verb === "pipe" ? "pipe" : "ignore", "pipe", "pipe"],
    detached: true,
  });
  commands.set(id, child);
  child.stdin?.on("error", () => {}); // the command does not read stdin; the client notices when it ends
  if (verb === "pipe") answer("a");
  child.stdout?.on("data", (data = Buffer.alloc(0)) => answer(`o ${data.toString("base64")}`));
  child.stderr?.on("data", (data = Buffer.alloc(0)) => answer(`e ${data.toString("base64")}`));
  child.on("error", (error) => {
    answer(`e ${Buffer.from(`${error.message}\n`).toString("base64")}`);
    answer("x 127");
  });
  child.on("close", (code, signal) => {
    commands.delete(id);
    if (child.pid !== undefined) answer(`x ${code ?? 128 + constants.signals[signal ?? "SIGKILL"]}`);
  });
}

process.on("exit", () => {
  for (const { pid } of commands.values()) if (pid !== undefined) process.kill(-pid, "SIGKILL");
});

createServer((socket) => {
  createInterface({ input: socket }).on("line", (line) => handle(socket, line));
  socket.on("error", () => {});
}).listen("agent.sock");

let tick = 0;
setInterval(() => print(`tick ${(tick += 10)}`), 10_000);
if (!silent) print(`ready uptime=${process.uptime().toFixed(2)} host=${name} node=${process.version}`);
