/** How a command reaches the members of a cluster. */

import { expect, onTestFinished, test } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import {
  type ReachedNode,
  surveyNodes,
  type SurveyOptions,
  surveyTimeOf,
} from "../../../../src/client/cluster/node-survey.ts";
import { connectClient } from "../../../../src/transport/client.ts";
import type { NodeStatusResponse } from "../../../../src/transport/messages.generated.ts";
import type { CallContext } from "../../../../src/transport/service.ts";
import type { Init } from "../../../../src/transport/wire.ts";
import { handlersOf, startServer } from "../../transport/loopback.ts";

type Route = (context: CallContext) => Promise<Init<NodeStatusResponse>>;

const answers: Route = async () => ({ nodeId: "n2" });
const hangs: Route = () => new Promise(() => {});
const refuses: Route = () => Promise.reject(new UserError("UNREACHABLE", "the connection was refused"));
/** The first release ignores the id in the request. */
const answersForItself: Route = async () => ({ nodeId: "n1" });

/** Surveys n2, which the command reaches by `direct`, and its daemon n1 by `relayed`. */
async function surveyed(direct: Route, relayed: Route, how?: SurveyOptions): Promise<ReachedNode | undefined> {
  const member = await startServer(handlersOf({ cluster: { nodeStatus: (_, context) => direct(context) } }));
  const own = { nodeId: "n1", groups: [{ members: [{ id: "n2", address: member.address }] }] };
  const { address } = await startServer(
    handlersOf({ cluster: { nodeStatus: async ({ nodeId }, context) => (nodeId === "" ? own : relayed(context)) } }),
  );
  const daemon = connectClient(address, { timeoutMs: 60_000 });
  onTestFinished(() => daemon.close());
  return (await surveyNodes(daemon, { timeoutMs: 60_000 }, how))[0];
}

test.each([
  ["rejects", refuses],
  ["drops", hangs],
])("the daemon asks a member if a firewall %s the request of the command", async (_, direct) => {
  expect(await surveyed(direct, answers)).toMatchObject({ status: { nodeId: "n2" }, failure: null });
});

test("the time of a member grows with that of the request", async () => {
  const reportsTime: Route = async ({ deadlineMs }) => ({ nodeId: "n2", uptimeSeconds: deadlineMs / 1_000 });
  for (const direct of [reportsTime, refuses])
    expect((await surveyed(direct, reportsTime))?.status?.uptimeSeconds).toBeGreaterThan(5);
});

test("a busy member gets most of a short time limit, and a third of a long one", () => {
  expect([3_000, 10_000, 15_000, 60_000].map((ms) => Math.round(surveyTimeOf(ms)))).toEqual([
    2_000, 6_667, 7_000, 20_000,
  ]);
});

test("a member that refuses is down, and one that hangs is late", async () => {
  for (const relayed of [refuses, answersForItself])
    expect(await surveyed(refuses, relayed)).toMatchObject({
      status: null,
      failure: "the connection was refused",
      isLate: false,
    });
  expect(await surveyed(refuses, hangs, { mostMs: 100 })).toMatchObject({ status: null, isLate: true });
});
