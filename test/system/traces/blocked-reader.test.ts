/** A reader of traces that is blocked, or gets no processor time, does not take a living daemon for silent (row R9). */

import { expect, onTestFinished, test } from "vitest";
import { ClusterCopies } from "../../../src/cli/checks/cluster-copies.ts";
import { surveyThrough } from "../../../src/cli/checks/stored-file-calls.ts";
import { DaemonSession } from "../../../src/client/session/daemon-session.ts";
import type { Survey } from "../../../src/trace/archive/stored-file-survey.ts";
import { DaemonLink } from "../../../src/web/server/daemon-link.ts";
import { NodeLines } from "../../../src/web/server/node-lines.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
/** Longer than any of the readers lets a daemon be silent. */
const blockedMs = 16_000;
/** A daemon closes the connection of a client that answers no ping for 20 s. */
const droppedMs = 26_000;

const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

test("the check, a survey and the page read a trace although their own process was blocked", async () => {
  const { any: node } = await run.cluster(1);
  const connect = () => new DaemonSession({ address: node.address, timeoutMs: null, notify: () => {} });
  const { signal } = new AbortController();
  const link = await DaemonLink.open(connect);
  const { session } = link;
  const copies = await ClusterCopies.open({ connect });
  onTestFinished(() => [session, copies].forEach((one) => one.close()));

  let survey: Promise<Survey> | undefined;
  let page: Promise<string> | undefined;
  // The round calls this just before its request, so all three requests are open when the process blocks.
  const isWanted = () => {
    survey = surveyThrough(session, signal).list([node.id], []);
    page = new NodeLines(link, node.id, {}).read(() => true, signal).then(() => "read", String);
    queueMicrotask(() => block(blockedMs));
    return true;
  };
  const [copy] = await copies.fetch(isWanted, signal);
  expect({
    check: copy!.reason ?? copy!.state,
    survey: [...(await survey!).silent.values()],
    page: await page,
  }).toEqual({
    check: "complete",
    survey: [],
    page: "read",
  });
});

test("the check reads on after a block so long that the daemon has closed its connection", async () => {
  const { any: node } = await run.cluster(1);
  const connect = () => new DaemonSession({ address: node.address, timeoutMs: null, notify: () => {} });
  const { signal } = new AbortController();
  const copies = await ClusterCopies.open({ connect });
  onTestFinished(() => copies.close());
  const round = async () => (await copies.fetch(() => true, signal)).map(({ state, reason }) => reason ?? state);

  expect(await round()).toEqual(["complete"]);
  block(droppedMs);
  expect(await round()).toEqual(["complete"]);
});
