/**
 * The leader dies after it has appended the entry that adds a node, and before this is committed (row M8). The node
 * joins with the same token and data directory, also if the next leader adds another node before.
 */

import { type AddressInfo, connect, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { useRun } from "../support/run.ts";
import { SlowDisk } from "../support/slow-disk.ts";

const run = useRun();

/** Returns an address whose connections go to `port`, after a call of `connecting`. */
async function forwardTo(port: number, connecting: () => void): Promise<string> {
  const server = createServer((incoming) => {
    connecting();
    const outgoing = connect(port, "127.0.0.1");
    for (const socket of [incoming, outgoing])
      socket.on("error", () => undefined).on("close", () => void (incoming.destroy(), outgoing.destroy()));
    incoming.pipe(outgoing).pipe(incoming);
  });
  await new Promise<void>((listens) => void server.listen(0, "127.0.0.1", listens));
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("a node whose join dies with the leader joins again with the same token and data", async () => {
  const disk = new SlowDisk(run.directory);
  const cluster = await run.cluster(3, { ...steadyLeader, environment: disk.environment });
  const leader = await cluster.leader();
  const followers = await cluster.followers();
  const joiner = await cluster.make("n4");

  // The leader connects to the new node after it has used the token, and before it adds the node. It adds none while
  // the followers are silent, so only their disks hang.
  let isHanging = false;
  const advertised = await forwardTo(Number(joiner.address.split(":")[1]), () => {
    if (!isHanging) disk.hangExcept(leader.pid);
    isHanging = true;
  });
  joiner.launchOptions = { flags: [...(steadyLeader.flags ?? []), "--advertise", advertised] };
  await joiner.start();
  const { token } = await leader.json(["cluster", "token", "n4"]);
  const first = joiner.cli(["cluster", "join", leader.address, "--token", token]);
  await eventually(
    async () => {
      const { lastLogIndex, commitIndex } = await leader.groupStatus();
      return isHanging && lastLogIndex > commitIndex;
    },
    60_000,
    "the leader has appended the entry",
  );
  await leader.kill9();
  disk.setDelay(0);
  expect(await first).toMatchObject({ status: 7, stderr: expect.stringContaining("with the same token") });

  const [seed] = followers;
  await cluster.join(await (await cluster.make("n5")).start(), seed);
  await joiner.json(["cluster", "join", seed!.address, "--token", token]);
  await leader.start();
  await seed!.json(["cluster", "wait", "--formed", "5"]);
  await cluster.converged();
});
