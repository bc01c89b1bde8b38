/** A daemon that gets no processor time is waited for, and is not reported as down while there is time left. */

import { expect, onTestFinished, test } from "vitest";
import { connectCommand, portSecurity } from "../../../src/transport/admin-socket.ts";
import { connectClient } from "../../../src/transport/client.ts";
import { openSession } from "../../../src/transport/session.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const timeoutMs = 120_000;

test("commands, clients and other daemons wait for a daemon that is stopped by SIGSTOP", async () => {
  const cluster = await run.cluster(3);
  const leader = await cluster.leader();
  const busy = (await cluster.followers())[0]!;
  await leader.json(["kv", "put", "/a", "1"]);
  const security = portSecurity();
  const byPort = connectClient(busy.address, { timeoutMs, security });
  const byLeader = connectCommand(leader.address, { timeoutMs });
  busy.pause();
  const session = openSession(busy.address, { timeoutMs, security });
  onTestFinished(() => [byPort, byLeader, session].forEach((client) => client.close()));
  const patient = ["--timeout", "2m", "--json"];
  const answers = Promise.all([
    busy.cli(["kv", "put", "/b", "2", ...patient]),
    leader.cli(["cluster", "health", ...patient]),
    byPort.cluster.nodeStatus({}),
    byLeader.cluster.nodeStatus({ nodeId: busy.id }),
    session.get("/a", true),
  ]);

  // This takes longer than a machine has to accept a connection.
  const impatient = await busy.cli(["kv", "put", "/c", "3", "--timeout", "6s"]).finally(() => busy.resume());
  expectRefusal(impatient, 7, "UNREACHABLE", /it has accepted the connection, but it does not answer/);
  expect(impatient.stderr).toContain("The request was not sent.");

  const [put, health, direct, forwarded, read] = await answers;
  succeeded(put);
  expect(health.stdout).toContain(busy.name);
  expect(health.stdout + health.stderr).not.toContain("not answer");
  expect([direct.name, forwarded.name, read.item?.value]).toEqual([busy.name, busy.name, "1"]);
  expectRefusal(await busy.cli(["kv", "get", "/c", "--consistent"]), 3, "NOT_FOUND", /\/c/);
});
