// Writes a code cache of V8 for a bundle. The cache contains the functions that are compiled when it is made, so the
// program first does its typical work: the commands run against a server that answers every request with an empty
// message, the verifier checks a trace, and the daemon forms a cluster and writes to it.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import http2 from "node:http2";
import { createRequire } from "node:module";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Script } from "node:vm";

const [kind, root, directory, location] = process.argv.slice(2);
const name = `${kind}.cjs`;
const path = join(directory, name);
// The cache is bound to the file name, so this is the final path of the bundle.
const script = new Script(readFileSync(path, "latin1"), { filename: join(location, name) });
const module = { exports: {} };
const noImport = () => Promise.reject(new Error("nothing is imported here"));
script.runInThisContext()(module.exports, createRequire(path), module, path, directory, noImport);

async function run(...words) {
  const exit = await module.exports.runProgram(words, root);
  // Exit status 3 means that the server does not know the key.
  if (exit !== 0 && exit !== 3) throw new Error(`the bundle does not work: ${words.join(" ")} exits ${exit}`);
}

/** A gRPC frame with a NodeStatusResponse whose `program.most` is 9. A command changes nothing on an older daemon. */
const newEnough = Buffer.from([0, 0, 0, 0, 5, 0x92, 0x01, 2, 0x10, 9]);

async function beCommands() {
  const server = http2.createServer();
  server.on("stream", (stream, headers) => {
    stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
    stream.end(headers[":path"].endsWith("/NodeStatus") ? newEnough : Buffer.alloc(5));
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const at = ["--addr", `127.0.0.1:${server.address().port}`];
  await run("vm", "list", ...at);
  await run("vm", "list", "--json", ...at);
  await run("vm", "create", "web", "--cpus", "2", "--memory", "512MiB", ...at);
  await run("kv", "get", "/key", ...at);
  await run("cluster", "status", ...at);
}

async function beDaemon() {
  const port = await freePort();
  const address = `127.0.0.1:${port}`;
  const data = mkdtempSync(join(tmpdir(), "blixard-build-"));
  process.on("exit", () => rmSync(data, { recursive: true, force: true }));
  const ended = run("node", "start", "--id", "n1", "--listen", address, "--data-dir", join(data, "n1"));
  await Promise.race([ended, listens(port)]);
  await run("cluster", "init", "--addr", address);
  for (const value of ["one", "two", "three"]) await run("kv", "put", "/key", value, "--addr", address);
  await run("vm", "list", "--addr", address);
}

function freePort() {
  return new Promise((resolve) => {
    const server = createServer().listen(0, "127.0.0.1", () => {
      const { port } = server.address();
      server.close(() => resolve(port));
    });
  });
}

async function listens(port) {
  for (;;) {
    const answered = await new Promise((resolve) => {
      const socket = connect(port, "127.0.0.1")
        .on("connect", () => resolve(true))
        .on("error", () => resolve(false));
      socket.on("connect", () => socket.destroy());
    });
    if (answered) return;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

const work = { commands: beCommands, verify: () => run("verify", join(root, "traces/accepted")), daemon: beDaemon };
await work[kind]();
writeFileSync(join(directory, `${kind}.cache`), script.createCachedData());
process.exit(0);
