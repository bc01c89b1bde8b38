/**
 * The clock of a daemon was 10 days ahead. As soon as it is corrected, the times of tokens and events must be correct
 * too. Users and new nodes whose clocks are wrong learn of it.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { expect, test } from "vitest";
import { shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { type Outcome, blixard, expectRefusal, succeeded } from "../support/program.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";

const run = useRunWithClusterPerTest();
const fakeTime = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1";
const canFakeTime = existsSync(fakeTime);
const day = 86_400_000;

test.skipIf(!canFakeTime)(
  `after a wrong clock, events have the right date and tokens expire in time${canFakeTime ? "" : " (skipped: libfaketime is missing)"}`,
  async () => {
    const cluster = await run.cluster(1);
    const node = cluster.any;
    const daysAhead = (date: string): number => Math.round((Date.parse(date) - Date.now()) / day) + 0;
    const newToken = (): Promise<{ readonly token: string; readonly expiresAt: string }> =>
      node.json(["cluster", "token", "n2", "--ttl", "1s"]);
    /** Returns the time of the last event, which is about the token. */
    const lastDate = async (): Promise<string> => {
      const { stdout } = succeeded(await node.cli(["events", "--kind", "token", "--json"]));
      return /.*"time":"([^"]+)"/s.exec(stdout)?.[1] ?? "";
    };

    await node.stop();
    node.launchOptions = { environment: { LD_PRELOAD: fakeTime, FAKETIME: "+10d", FAKETIME_DONT_FAKE_MONOTONIC: "1" } };
    await node.start();
    expect([daysAhead((await newToken()).expiresAt), daysAhead(await lastDate())]).toEqual([10, 10]);

    await node.stop();
    node.launchOptions = {};
    await node.start();
    const n2 = await cluster.make("n2");
    await n2.start();
    const { token, expiresAt } = await newToken();
    expect([daysAhead(expiresAt), daysAhead(await lastDate())]).toEqual([0, 0]);
    await eventually(() => Date.now() > Date.parse(expiresAt), 30_000, "the token has expired");
    expectRefusal(
      await n2.cli(["cluster", "join", node.address, "--token", token]),
      6,
      "WRONG_STATE",
      /join token \S+ has expired/,
    );

    // The clocks of n2 and of the machine of a user are behind.
    const behind = { LD_PRELOAD: fakeTime, FAKETIME: "-3h", FAKETIME_DONT_FAKE_MONOTONIC: "1" };
    const warning = /your clock is 3 h behind that of n1/;
    const asUser = (...args: readonly string[]): Promise<Outcome> =>
      blixard(args, { environment: { ...behind, XDG_CONFIG_HOME: join(run.directory, "config") } });
    const { token: login } = await node.json(["user", "add", "anna", "--role", "viewer"]);
    expect(succeeded(await asUser("login", node.address, "--token", login, "--context", "prod")).stderr).toMatch(
      warning,
    );
    succeeded(await asUser("vm", "list", "--context", "prod"));
    await n2.stop();
    n2.launchOptions = { environment: behind };
    await n2.start();
    const { token: valid } = await node.json(["cluster", "token", "n2"]);
    expect(succeeded(await n2.cli(["cluster", "join", node.address, "--token", valid])).stderr).toMatch(warning);
    await n2.stop();
    n2.launchOptions = {};
    await n2.start();
    // The context of the user is older than n2, so only its certificate proves that it is a node of the cluster.
    expectRefusal(
      await asUser("vm", "list", "--context", "prod", "--addr", n2.address),
      1,
      "FAILED",
      /your clock is 3 h behind that of n2/,
    );
  },
);

test.skipIf(!canFakeTime)(
  `health and a validation name the offset of a clock, and no lease depends on it${canFakeTime ? "" : " (skipped: libfaketime is missing)"}`,
  async () => {
    const { flags, failoverMs } = shortLeases();
    const cluster = await run.cluster(2, { flags });
    const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];
    await n2.stop();
    const ahead = { LD_PRELOAD: fakeTime, FAKETIME: "+3h", FAKETIME_DONT_FAKE_MONOTONIC: "1", NO_FAKE_STAT: "1" };
    n2.launchOptions = { flags, environment: ahead };
    await n2.start();
    const offset = "its wall clock is 3 h ahead of the other members";
    const isNamed = async () =>
      succeeded(await n1.cli(["cluster", "health", "--members"])).stderr.includes(`n2 has a wrong clock: ${offset}`);
    await eventually(isNamed, 90_000, "health names the offset");
    const { checks } = (await n1.cli(["cluster", "validate", "--json"])).json;
    const ofN2 = { check: "clock", nodes: ["n2"], outcome: "warning", text: expect.stringContaining(offset) };
    expect(checks).toContainEqual(expect.objectContaining(ofN2));

    await cluster.work();
    for (const { name } of cluster.nodes)
      await n1.json(`vm create ${name} --driver process --node ${name} --wait`.split(" "));
    const pids = () => Promise.all(cluster.nodes.map(async ({ name }) => (await cluster.vmWithPid(name)).pid));
    const before = await pids();
    for (const { name } of [n2, n1]) {
      await n1.json(["cluster", "transfer", name]);
      await setTimeout(1.5 * failoverMs);
      expect(await pids(), `${name} leads`).toEqual(before);
    }
  },
);
