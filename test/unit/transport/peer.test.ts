import { Client, Metadata, type ServiceError, credentials } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import {
  type PeerFrame,
  peerMethods,
  readPeerFrame,
  writePeerFrame,
} from "../../../src/transport/messages.generated.ts";
import { type Init, decode, encode } from "../../../src/transport/wire.ts";
import {
  type NodeOfTest,
  clusterId,
  entriesOf,
  heartbeat,
  startNode,
  startServer,
  handlersOf,
  until,
} from "./loopback.ts";

function shareMembers(...nodes: readonly NodeOfTest[]): void {
  for (const node of nodes) node.peers.setMembers(nodes.map(({ member }) => member));
}

async function connectedPair(): Promise<readonly [NodeOfTest, NodeOfTest]> {
  const a = await startNode("a");
  const b = await startNode("b");
  shareMembers(a, b);
  await until(() => expect([a.peers.connected("b"), b.peers.connected("a")]).toEqual([true, true]));
  // Both nodes have dialled, so there may be two streams for a moment. If a node stopped during the greeting of its own
  // stream, this greeting could arrive after the end of the other stream.
  await until(() => expect([a.peers.statistics().streams, b.peers.statistics().streams]).toEqual([1, 1]));
  return [a, b];
}

test("messages of all groups arrive in order, with their clocks", async () => {
  const [a, b] = await connectedPair();
  for (let round = 1; round <= 500; round++) {
    a.peers.send(
      { ...heartbeat("a", "b", round, entriesOf(2, 100)), group: round % 2 === 0 ? "meta" : "shard-1" },
      round * 10,
    );
  }
  await until(() => expect(b.received).toHaveLength(500));
  expect(b.received.map(({ clock }) => clock)).toEqual(Array.from({ length: 500 }, (_, i) => (i + 1) * 10));
  expect(b.received[1]?.message).toMatchObject({
    kind: "AppendEntriesRequest",
    group: "meta",
    from: "a",
    to: "b",
    round: 2,
  });
});

test("if both nodes connect at the same time, one stream stays and no message is lost", async () => {
  const a = await startNode("a");
  const b = await startNode("b");
  shareMembers(a, b);
  for (let round = 1; round <= 50; round++) {
    a.peers.send(heartbeat("a", "b", round), round);
    b.peers.send(heartbeat("b", "a", round), round);
  }
  await until(() => expect([a.received.length, b.received.length]).toEqual([50, 50]));
  for (let round = 51; round <= 100; round++) {
    a.peers.send(heartbeat("a", "b", round), round);
    b.peers.send(heartbeat("b", "a", round), round);
  }
  await until(() => expect([a.received.length, b.received.length]).toEqual([100, 100]));
  // The stream that was closed as a duplicate must not count as a lost peer.
  expect([a.changes, b.changes]).toEqual([["b up"], ["a up"]]);
  await until(() => expect([a.peers.statistics().streams, b.peers.statistics().streams]).toEqual([1, 1]));
});

test("a peer that restarts is connected again soon", async () => {
  const [a, b] = await connectedPair();
  expect(a.gone).toEqual([]);
  await b.close();
  await until(() => expect(a.changes).toEqual(["b up", "b down"]));
  await until(() => expect(a.gone).toContain("b"));
  a.peers.send(heartbeat("a", "b", 1), 1);
  const again = await startNode("b", { address: b.address, incarnation: 2 });
  const started = performance.now();
  await until(() => {
    a.peers.send(heartbeat("a", "b", 2), 2);
    expect(again.received.length).toBeGreaterThan(0);
  });
  // It takes a second on an idle machine.
  expect(performance.now() - started).toBeLessThan(10_000);
  expect(a.changes).toEqual(["b up", "b down", "b up"]);
  // Messages that were sent while the peer was down are not delivered later.
  expect(again.received[0]?.message).toMatchObject({ round: 2 });
});

test("the backoff of connection attempts begins again after the peer was connected", async () => {
  const a = await startNode("a", { limits: { firstBackoffMs: 100, maxBackoffMs: 60_000 } });
  const b = await startNode("b");
  shareMembers(a, b);
  await until(() => expect(a.changes).toEqual(["b up"]));
  // As in connectedPair: the greeting of a second stream could arrive after the end of the first one.
  await until(() => expect([a.peers.statistics().streams, b.peers.statistics().streams]).toEqual([1, 1]));
  await b.close();
  // The next attempts would follow after 3.2 s and 6.4 s.
  await until(() => expect(a.gone.length).toBeGreaterThanOrEqual(6));
  const again = await startNode("b", { address: b.address, incarnation: 2 });
  again.peers.setMembers([a.member]);
  await until(() => expect(a.changes).toEqual(["b up", "b down", "b up"]));
  const known = a.gone.length;
  await again.close();
  await until(() => expect(a.gone.length).toBe(known + 1));
  const since = performance.now();
  await until(() => expect(a.gone.length).toBe(known + 2));
  expect(performance.now() - since).toBeLessThan(2_000);
});

test("a node without a list of members answers over the stream that another node opened", async () => {
  const leader = await startNode("a");
  const joiner = await startNode("b");
  leader.peers.setMembers([joiner.member]);
  leader.peers.send(heartbeat("a", "b", 1), 1);
  await until(() => expect(joiner.received).toHaveLength(1));
  joiner.peers.send(heartbeat("b", "a", 2), 2);
  await until(() => expect(leader.received).toHaveLength(1));
  // The leader notifies a removed node over the stream before it closes it.
  const notice = { kind: "RemovedNotice", configurationIndex: 9, wasMember: true } as const;
  leader.peers.send({ ...notice, group: "meta", from: "a", to: "b", term: 1 }, 3);
  leader.peers.setMembers([]);
  await until(() => expect(joiner.received.at(-1)?.message.kind).toBe("RemovedNotice"));
  await until(() => expect(joiner.changes).toEqual(["a up", "a down"]));
});

test("a peer of another epoch gets neither messages nor snapshots, whichever side connects", async () => {
  const reason =
    "the cluster was recovered and is in epoch 7; a member of epoch 1 was given up, and must join anew with `blixard join TOKEN --keep-disks`";
  for (const [dialler, dialled] of [
    [1, 7],
    [7, 1],
  ] as const) {
    const a = await startNode("a", { epoch: dialled });
    const b = await startNode("b", { epoch: dialler });
    b.peers.setMembers([a.member]);
    await until(() => expect(a.events[0]).toMatchObject({ kind: "refused-peer", peer: "b", reason }));
    await until(() => expect(b.events[0]).toMatchObject({ kind: "refused-by-peer", peer: "a", reason }));
    b.peers.send(heartbeat("b", "a", 1), 1);
    const pull = async (): Promise<void> => {
      for await (const page of b.peers.pullSnapshot("a", "meta", 1)) expect(page).toBe("none");
    };
    await expect(pull()).rejects.toMatchObject({ code: "WRONG_EPOCH", message: reason });
    expect([a.received, b.received]).toEqual([[], []]);
    // The node accepts connections, although not from every peer.
    expect(b.gone).toEqual([]);
    await Promise.all([a.close(), b.close()]);
  }
});

test("a peer of another cluster is refused with the reason, and reported once", async () => {
  const a = await startNode("a");
  const stranger = await startNode("b", { clusterId: "c2", limits: { firstBackoffMs: 1, maxBackoffMs: 1 } });
  stranger.peers.setMembers([a.member]);
  await until(() => expect(a.events).toHaveLength(1));
  expect(a.events[0]).toMatchObject({
    kind: "refused-peer",
    peer: "b",
    reason: "this node is of cluster c1, not of c2",
  });
  await until(() =>
    expect(stranger.events[0]).toMatchObject({
      kind: "refused-by-peer",
      peer: "a",
      reason: "this node is of cluster c1, not of c2",
    }),
  );
  stranger.peers.send(heartbeat("b", "a", 1), 1);
  await until(() => expect(stranger.peers.statistics().dropped).toBe(1));
  expect([a.received, a.changes, a.events.length]).toEqual([[], [], 1]);
});

test("a node without a cluster refuses peers", async () => {
  const empty = await startNode("a", { clusterId: "" });
  const b = await startNode("b");
  b.peers.setMembers([empty.member]);
  await until(() =>
    expect(b.events[0]).toMatchObject({ kind: "refused-by-peer", reason: "this node is not in a cluster yet" }),
  );
});

test("a node that answers with another id than the expected one is refused", async () => {
  const a = await startNode("a");
  const b = await startNode("b");
  a.peers.setMembers([{ id: "x", name: "x", address: b.address }]);
  await until(() =>
    expect(a.events[0]).toMatchObject({
      kind: "unreachable",
      peer: "x",
      reason: "node x was expected, but b answers there",
    }),
  );
  expect(a.peers.connected("x")).toBe(false);
});

test("an invalid address of a member is reported as unreachable", async () => {
  const a = await startNode("a");
  a.peers.setMembers([{ id: "x", name: "x", address: "nonsense" }]);
  expect(a.events[0]).toMatchObject({ kind: "unreachable", peer: "x" });
  a.peers.send(heartbeat("a", "x", 1), 1);
  expect(a.peers.statistics().dropped).toBe(1);
});

interface RawPeer {
  send(frame: Init<PeerFrame>): void;
  sendBytes(bytes: Buffer): void;
  readonly frames: PeerFrame[];
  readonly ended: Promise<ServiceError | undefined>;
}

/** A peer that can send any data. */
function connectRawPeer(address: string): RawPeer {
  const client = new Client(`ipv4:${address}`, credentials.createInsecure(), { "grpc.max_send_message_length": -1 });
  const asIs = (bytes: Buffer): Buffer => bytes;
  const call = client.makeBidiStreamRequest(peerMethods.connect.path, asIs, asIs, new Metadata(), {});
  const frames: PeerFrame[] = [];
  call.on("data", (bytes: Buffer) => frames.push(decode(readPeerFrame, bytes)));
  const ended = new Promise<ServiceError | undefined>((resolve) => {
    call.on("error", (error) => resolve(error as ServiceError));
    call.on("status", () => resolve(undefined));
  });
  onTestFinished(() => {
    call.cancel();
    client.close();
  });
  return {
    send: (frame) => call.write(encode(writePeerFrame, frame)),
    sendBytes: (bytes) => call.write(bytes),
    frames,
    ended,
  };
}

const greeting: Init<PeerFrame> = {
  frame: { kind: "hello", value: { clusterId, nodeId: "s", address: "127.0.0.1:1", incarnation: 1 } },
};

test.each<[string, (stranger: RawPeer) => void, string]>([
  ["an invalid frame", (stranger) => stranger.sendBytes(Buffer.from([0xff, 0xff, 0xff])), "cut short"],
  ["an empty frame", (stranger) => stranger.send({}), "is empty"],
  ["a second greeting", (stranger) => stranger.send(greeting), "greets twice"],
  ["a message in the name of another node", (stranger) => stranger.send(raft({ from: "b" })), "in the name of b"],
  [
    "entries that another node relays",
    (stranger) => stranger.send(raft({ kind: "APPEND_ENTRIES_REQUEST", from: "b", relay: "c" })),
    "in the name of c",
  ],
  [
    "a message that is relayed, but has no entries",
    (stranger) => stranger.send(raft({ from: "b", relay: "s" })),
    "in the name of b",
  ],
  ["a message for another node", (stranger) => stranger.send(raft({ to: "z" })), "a message for z"],
  ["a message without a group", (stranger) => stranger.send(raft({ group: "" })), "names no group"],
  [
    "a message with invalid entries",
    (stranger) => stranger.send(raft({ kind: "APPEND_ENTRIES_REQUEST", entries: Buffer.from("xyz") })),
    "damaged",
  ],
])("%s closes the stream", async (_, misbehave, reason) => {
  const a = await startNode("a");
  const stranger = connectRawPeer(a.address);
  stranger.send(greeting);
  await until(() => expect(a.changes).toEqual(["s up"]));
  misbehave(stranger);
  expect((await stranger.ended)?.details).toContain(reason);
  expect(a.events).toMatchObject([{ kind: "malformed", peer: "s" }]);
  expect(a.received).toEqual([]);
  await until(() => expect(a.changes).toEqual(["s up", "s down"]));
});

test("a peer may relay entries of another node", async () => {
  const a = await startNode("a");
  const stranger = connectRawPeer(a.address);
  stranger.send(greeting);
  stranger.send(raft({ kind: "APPEND_ENTRIES_REQUEST", from: "b", relay: "s" }));
  await until(() => expect(a.received).toMatchObject([{ message: { from: "b", relay: "s" } }]));
});

function raft(value: object): Init<PeerFrame> {
  return {
    frame: {
      kind: "raft",
      value: { group: "meta", from: "s", to: "a", kind: "TIMEOUT_NOW_REQUEST", term: 1, ...value },
    },
  };
}

test("a peer that sends a message before its greeting, or no greeting, is disconnected", async () => {
  const a = await startNode("a", { limits: { connectTimeoutMs: 30 } });
  const rude = connectRawPeer(a.address);
  rude.send(raft({}));
  expect((await rude.ended)?.details).toContain("before it greets");
  const silent = connectRawPeer(a.address);
  silent.sendBytes(Buffer.alloc(0));
  expect((await silent.ended)?.details).toMatch(/is empty|no greeting/);
});

test("a message above 4 MiB is refused by the receiver, and dropped by the sender", async () => {
  const a = await startNode("a");
  const stranger = connectRawPeer(a.address);
  stranger.send(greeting);
  await until(() => expect(a.changes).toEqual(["s up"]));
  stranger.sendBytes(Buffer.alloc(5 * 1024 * 1024));
  expect((await stranger.ended)?.details).toMatch(/larger than max/);
  const b = await startNode("b");
  shareMembers(a, b);
  await until(() => expect(a.peers.connected("b")).toBe(true));
  // The sender drops the message itself, so the stream stays open.
  a.peers.send(heartbeat("a", "b", 1, entriesOf(1, 5 * 1024 * 1024)), 1);
  a.peers.send(heartbeat("a", "b", 2), 2);
  await until(() => expect(b.received.map(({ clock }) => clock)).toEqual([2]));
  expect(a.peers.statistics().dropped).toBe(1);
});

test("a full queue drops new messages, and counts them", async () => {
  const b = await startNode("b");
  const a = await startNode("a", { limits: { queueCount: 10, queueBytes: 100_000 } });
  a.peers.setMembers([b.member]);
  for (let round = 1; round <= 100; round++) a.peers.send(heartbeat("a", "b", round), round);
  expect(a.peers.statistics().dropped).toBe(90);
  await until(() => expect(b.received.map(({ clock }) => clock)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]));
  for (let round = 1; round <= 10; round++) a.peers.send(heartbeat("a", "b", round, entriesOf(1, 30_000)), round);
  expect(a.peers.statistics().dropped).toBe(97);
});

test("a server that does not serve peers is reported as unreachable", async () => {
  const other = await startServer(handlersOf({}));
  const a = await startNode("a");
  a.peers.setMembers([{ id: "x", name: "x", address: other.address }]);
  await until(() => expect(a.events[0]).toMatchObject({ kind: "unreachable", peer: "x" }));
});
