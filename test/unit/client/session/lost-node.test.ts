/** A command that knows several nodes, as with a context, loses the one that it has asked. */

import { describe, expect, onTestFinished, test } from "vitest";
import { DaemonSession } from "../../../../src/client/session/daemon-session.ts";
import { connectClient } from "../../../../src/transport/client.ts";
import { type Relay, handlersOf, startRelay, startServer, until } from "../../transport/loopback.ts";

const program = { most: 9 };

type Step = "status" | "put" | "get";

/** Starts two nodes. `during` runs while the first one handles a request, and may delay its answer. */
async function twoNodes(during: (step: Step, relay: Relay) => unknown, timeoutMs = 30_000) {
  const puts: { readonly node: string; readonly client: string | undefined }[] = [];
  let probes = 0;
  const serve = (node: string, before: (step: Step) => unknown) =>
    startServer(
      handlersOf({
        cluster: {
          identify: async () => ((probes += 1), { program }),
          nodeStatus: async () => (await before("status"), { opened: 7, program }),
        },
        kv: {
          get: async ({ key }) => (await before("get"), { item: { key, value: node } }),
          put: async ({ request }) => (puts.push({ node, client: request?.client }), await before("put"), { index: 8 }),
        },
      }),
    );
  const relay: Relay = await startRelay((await serve("n1", (step) => during(step, relay))).address);
  const others = [(await serve("n2", () => {})).address];
  const daemon = new DaemonSession({
    address: relay.address,
    timeoutMs,
    notify: () => {},
    connect: (address, options) => connectClient(address, { ...options, others }),
  });
  onTestFinished(() => daemon.close());
  return {
    puts,
    probes: () => probes,
    get: async () => (await daemon.read((client, options) => client.kv.get({ key: "/a" }, options))).item?.value,
    put: () =>
      daemon.write((client, request, options) => client.kv.put({ request, key: "/a" }, options), { client: "c" }),
    putOnce: () => daemon.once((client, options) => client.kv.put({ key: "/a" }, options)),
  };
}

describe.each(["freeze", "cut"] as const)("after a %s of the connection", (fault) => {
  const at = (wanted: Step) => (step: Step, relay: Relay) => step === wanted && relay[fault]();

  test("a write is repeated at the next node with the same id", async () => {
    const { put, puts } = await twoNodes(at("put"));
    expect(await put()).toMatchObject({ index: 8 });
    expect(puts).toEqual([
      { node: "n1", client: "c" },
      { node: "n2", client: "c" },
    ]);
  });

  test("a write that was not sent yet goes to the next node", async () => {
    const { put, puts } = await twoNodes(at("status"));
    await put();
    expect(puts).toEqual([{ node: "n2", client: "c" }]);
  });

  test("the next node answers all reads that were waiting", async () => {
    const { get } = await twoNodes(at("get"));
    expect(await Promise.all([get(), get()])).toEqual(["n2", "n2"]);
  });
});

test("a change without an id is not sent to another node", async () => {
  const { putOnce, puts } = await twoNodes((_step, relay) => relay.cut());
  await expect(putOnce()).rejects.toMatchObject({ code: "OUTCOME_UNKNOWN" });
  expect(puts.map(({ node }) => node)).toEqual(["n1"]);
});

test("a command stays with a node that has answered, because its next requests may depend on it", async () => {
  let cuts = 0;
  const { get, put, puts } = await twoNodes((step, relay) => step === "put" && cuts++ === 0 && relay.cut());
  await get();
  await put();
  expect(puts.map(({ node }) => node)).toEqual(["n1", "n1"]);
});

test("a command stays with a node that is alive and takes long", async () => {
  const nodes = await twoNodes(() => until(() => expect(nodes.probes()).toBeGreaterThan(1)));
  expect(await nodes.get()).toBe("n1");
});
