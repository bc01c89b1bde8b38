/** Real daemons report a crash, a full disk and a lost quorum to an ntfy with its own certificate (row X7). */

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { skipWithout } from "../../optional-programs.ts";
import { steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { expectRefusal } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";

const run = useRunWithClusterPerTest();
async function watchedCluster() {
  const key = join(run.directory, "key.pem");
  const cert = join(run.directory, "cert.pem");
  const words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=ntfy";
  execFileSync("openssl", [...words.split(" "), "-keyout", key, "-out", cert], { stdio: "ignore" });
  const lines: string[] = [];
  const server = createServer({ key: readFileSync(key), cert: readFileSync(cert) }, async (request, response) => {
    lines.push(...(await text(request)).split("\n"));
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const cluster = await run.cluster(2, steadyVms);
  const webhook = `https://127.0.0.1:${(server.address() as AddressInfo).port}/alerts`;
  const add = ["notify", "add", "phone", "--webhook", webhook, "--format", "ntfy", "--every", "1s", "--ca-file"];
  expectRefusal(await cluster.any.cli([...add, key]), 2, "INVALID_ARGUMENT", /is not a certificate/);
  expect(await cluster.any.json([...add, cert])).toMatchObject({ format: "ntfy" });
  const count = (start: string): number => lines.filter((line) => line.startsWith(start)).length;
  const told = (start: string) => eventually(() => count(start) > 0, 240_000, start);
  return { cluster, count, told };
}

test("a crash is reported although the VM restarts at once", async (context) => {
  skipWithout(context, "openssl");
  const { cluster, told } = await watchedCluster();
  await cluster.work();
  await cluster.any.json("vm create db --driver process --restart on-failure --node n2 --wait".split(" "));
  process.kill((await cluster.vmWithPid("db")).pid, "SIGKILL");
  await told("firing: db has crashed, or cannot start (it was killed by SIGKILL");
  await cluster.any.json(["vm", "stop", "db"]);
  await told("resolved: VM db is stopped");
});

test("the last voter reports the lost quorum, and its end also after a restart", async (context) => {
  skipWithout(context, "openssl");
  const { cluster, count, told } = await watchedCluster();
  await cluster.converged();
  await cluster.node("n2").kill9();
  await told("firing: node n1 has had no leader for a minute");
  const note = join(cluster.node("n1").dataDir, "no-leader.json");
  await eventually(() => readFileSync(note, "utf8").includes("phone"), 60_000, "n1 has noted the message");
  await cluster.node("n1").restart();
  await cluster.node("n2").start();
  await told("resolved: node n1 has a leader again");
  expect(count("firing: node")).toBe(1);
});

test.skipIf(missingForQemu() !== null || process.getuid?.() !== 0)(
  "a worker that does not lead reports a guest that its full disk pauses",
  async (context) => {
    skipWithout(context, "openssl");
    const { cluster, told } = await watchedCluster();
    await cluster.work();
    const [follower] = await cluster.followers();
    const small = join(follower!.dataDir, "vms");
    mkdirSync(small, { recursive: true });
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=128m,mode=711", "tmpfs", small]);
    try {
      await cluster.any.json(["vm", "create", "db", "--disk", "16", "--node", follower!.name, "--wait"]);
      const { bavail, bsize } = statfsSync(small);
      writeFileSync(join(small, "filler"), Buffer.alloc(bavail * bsize - 2 ** 21, 1));
      const write = "(sleep 1; dd if=/dev/urandom of=/dev/vda bs=1M count=4 conv=fsync) >/dev/null 2>&1 &";
      await cluster.any.process(["vm", "exec", "db", "--", "sh", "-c", write]);
      await told(`firing: VM db waits for its disk (on ${follower!.name}, the disk of its worker is full)`);
      rmSync(join(small, "filler"));
      await told("resolved: VM db no longer waits for its disk");
      await cluster.any.json(["vm", "kill", "db", "--wait"]);
    } finally {
      execFileSync("umount", ["-l", small]);
    }
  },
);
