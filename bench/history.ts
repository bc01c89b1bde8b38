/**
 * Measures `vm history` and `events --from` among a million events: `npm run bench -- history [EVENTS]`. The times are
 * those of the whole command, at a daemon that has just started. The events are written as files beforehand. They are
 * spread evenly over 1,000 VMs, so each VM is in every file, which is the worst case.
 */

import { execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { EventLogDirectory } from "../src/monitoring/event-log/event-log-directory.ts";
import { encodeSegment } from "../src/monitoring/event-log/segment-format.ts";
import { segmentOf } from "../src/monitoring/event-log/segment.ts";
import type { ShownEvent } from "../src/core/state-machine/state/events.ts";
import { connectClient } from "../src/transport/client.ts";

const vms = Array.from({ length: 1_000 }, (_, at) => ({ name: `vm-${at}`, uuid: randomUUID() }));
const nodes = [randomUUID(), randomUUID(), randomUUID()];
/** Each file is one entry with an event for each VM. */
const files = Math.ceil(Number(process.argv[2] ?? 1_000_000) / vms.length);
const fileMs = (365 * 86_400_000) / files;
const firstMs = Date.now() - (files + 1) * fileMs;
const program = fileURLToPath(new URL("../bin/blixard.js", import.meta.url));
const directory = mkdtempSync(join(tmpdir(), "blixard-bench-"));

async function startDaemon(listen: string) {
  const args = ["node", "start", "--id", "n1", "--listen", listen, "--data-dir", directory, "--json"];
  const daemon = spawn(program, [...args, "--isolate-guests"], { stdio: ["ignore", "pipe", "ignore"] });
  const [line] = (await once(daemon.stdout, "data")) as [Buffer];
  const { address, nodeId } = JSON.parse(line.toString()) as { address: string; nodeId: string };
  const run = (...words: readonly string[]): string =>
    execFileSync(program, [...words, "--addr", address], { encoding: "utf8", stdio: "pipe", maxBuffer: 2 ** 30 });
  // Fields 14 and 15 of `stat` count hundredths of a second.
  const cpuSeconds = (): number => {
    const fields = readFileSync(`/proc/${daemon.pid}/stat`, "utf8").split(") ")[1]!.split(" ");
    return (Number(fields[11]) + Number(fields[12])) / 100;
  };
  return { address, nodeId, run, cpuSeconds, stop: () => (daemon.kill(), once(daemon, "exit")) };
}

/** The log must be as long as the history says. */
async function growLog(address: string): Promise<void> {
  const client = connectClient(address, { timeoutMs: 60_000 });
  const put = () =>
    client.kv.put({ request: { client: randomUUID(), sequence: 1, acknowledged: 1 }, key: "/a", value: "" });
  for (let done = 0; done < files; done += 100) await Promise.all(Array.from({ length: 100 }, put));
  client.close();
}

function eventsOf(index: number): readonly ShownEvent[] {
  const usual = ["start-asked", "running", "stop-asked", "stopped"][index % 4]!;
  const what = index === 1 ? "created" : index === files ? "deleted" : usual;
  return vms.map(({ name, uuid }, position) => ({
    index,
    place: position,
    timeMs: Math.floor(firstMs + (index + position / vms.length) * fileMs),
    kind: "vm",
    what,
    subject: name,
    node: nodes[position % nodes.length]!,
    text: "",
    vmUuid: uuid,
    ...(what.endsWith("-asked")
      ? { by: "anna", request: `${randomUUID()}/1`, credential: "key:3f9a61c07be2", source: "192.0.2.7" }
      : { by: null, request: null }),
  }));
}

const first = await startDaemon("127.0.0.1:0");
first.run("cluster", "init");
await growLog(first.address);
await first.stop();
const eventLog = new EventLogDirectory(join(directory, "history", first.nodeId));
let bytes = 0;
for (let index = 1; index <= files; index++) {
  const segment = segmentOf({ after: index - 1, upTo: index, events: eventsOf(index) });
  bytes += (await eventLog.write(segment, 1, await encodeSegment(segment))).bytes;
}
console.log(`${files * vms.length} events in ${files} files: ${(bytes / 2 ** 20).toFixed(1)} MiB`);

const daemon = await startDaemon(first.address);
try {
  daemon.run("cluster", "wait", "--leader");
  const commands = [
    "vm history vm-500",
    "vm history vm-501",
    "vm history vm-502",
    "events --from 31d --to 30d",
    "node status",
  ];
  for (const command of commands) {
    const cpuBefore = daemon.cpuSeconds();
    const beganMs = performance.now();
    const lines = daemon.run(...command.split(" ")).split("\n").length - 1;
    const seconds = ((performance.now() - beganMs) / 1000).toFixed(2);
    const cpu = (daemon.cpuSeconds() - cpuBefore).toFixed(2);
    console.log(`${command}: ${lines} lines in ${seconds} s; CPU time of the daemon ${cpu} s`);
  }
} finally {
  await daemon.stop();
  rmSync(directory, { recursive: true });
}
