/** A snapshot whose connection breaks, or whose data is damaged in transit (row R5). */

import { connect, createServer } from "node:net";
import type { AddressInfo, Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { UserError } from "../../../src/base/errors.ts";
import type { AppliedState, Row } from "../../../src/log-store/storage.ts";
import type { PeerHandlers, SnapshotPage, SnapshotResume } from "../../../src/transport/peers/transport.ts";
import { type NodeOfTest, errorOf, startNode, startRelay } from "./loopback.ts";

const applied: AppliedState = {
  index: 7,
  term: 2,
  configuration: { voters: [{ id: "a", name: "a", address: "127.0.0.1:1" }], learners: [] },
  configurationIndex: 3,
};
const pages = 30;
const rowsOf = (page: number): readonly Row[] =>
  Array.from({ length: 20 }, (_, n) => ({
    table: "kv",
    key: `/k/${page}/${n}`,
    value: `marked ${"x".repeat(20_000)}`,
  }));
const allRows = Array.from({ length: pages }, (_, at) => rowsOf(at + 1)).flat();

/** A sender of snapshots that can be resumed, unless `forget` returns true. `asked` records its requests. */
function sender(
  asked: (SnapshotResume | null)[],
  forget: (resume: SnapshotResume) => boolean = () => false,
): PeerHandlers["snapshot"] {
  return async function* (_group, _atLeastIndex, resume) {
    asked.push(resume);
    if (resume !== null && forget(resume)) throw new UserError("NOT_FOUND", "this snapshot was deleted");
    const snapshot = resume?.snapshot ?? `s${asked.length}`;
    for (let number = (resume?.received ?? 0) + 1; number <= pages; number++) {
      yield { applied: number === 1 ? applied : null, rows: rowsOf(number), last: number === pages, snapshot, number };
    }
  };
}

async function reach(
  snapshot: PeerHandlers["snapshot"],
  relayTo: (address: string) => Promise<{ readonly address: string }>,
) {
  const leader = await startNode("b", { handlers: { snapshot } });
  const relay = await relayTo(leader.address);
  const node = await startNode("a");
  node.peers.setMembers([{ ...leader.member, address: relay.address }]);
  return { node, relay };
}

/** Returns all rows since the last restart of the transfer. `onPage` receives the number of pages so far. */
async function pull(
  node: NodeOfTest,
  onPage: (count: number, page: SnapshotPage) => void = () => {},
): Promise<readonly Row[]> {
  let rows: Row[] = [];
  let count = 0;
  for await (const page of node.peers.pullSnapshot("b", "meta", 1)) {
    if (page.applied !== null) rows = [];
    rows.push(...page.rows);
    onPage(++count, page);
  }
  return rows;
}

const resumptions = ({ events }: NodeOfTest) => events.filter(({ kind }) => kind === "snapshot-resumed");

test("after each broken connection a transfer continues after the last received page", async () => {
  const asked: (SnapshotResume | null)[] = [];
  const { node, relay } = await reach(sender(asked), startRelay);
  const rows = await pull(node, (count) => {
    if (count === 5 || count === 12) (relay as Awaited<ReturnType<typeof startRelay>>).cut();
  });
  expect(rows).toEqual(allRows);
  expect(asked.length).toBeGreaterThanOrEqual(3);
  expect(asked.slice(1).every((resume) => resume?.snapshot === "s1" && resume.received >= 5)).toBe(true);
  expect(resumptions(node).length).toBe(asked.length - 1);
});

test("a transfer begins again if the sender no longer has the snapshot", async () => {
  const asked: (SnapshotResume | null)[] = [];
  const { node, relay } = await reach(
    sender(asked, ({ snapshot }) => snapshot === "s1"),
    startRelay,
  );
  const rows = await pull(node, (count) => {
    if (count === 5) (relay as Awaited<ReturnType<typeof startRelay>>).cut();
  });
  expect(rows).toEqual(allRows);
  expect(asked.at(-1)).toBeNull();
});

test("a transfer fails after several attempts without progress", async () => {
  const asked: (SnapshotResume | null)[] = [];
  const stuck: PeerHandlers["snapshot"] = async function* (_group, _atLeastIndex, resume) {
    asked.push(resume);
    if (resume === null) yield { applied, rows: rowsOf(1), last: false, snapshot: "s", number: 1 };
  };
  const { node } = await reach(stuck, startRelay);
  expect(await errorOf(pull(node))).toMatchObject({ code: "UNREACHABLE" });
  expect(asked).toHaveLength(6);
});

test("a damaged chunk is detected and requested again", async () => {
  const asked: (SnapshotResume | null)[] = [];
  const { node } = await reach(sender(asked), damagingRelay);
  expect(await pull(node)).toEqual(allRows);
  expect(resumptions(node)).toMatchObject([{ reason: expect.stringContaining("checksum") }]);
});

/** A relay that changes one letter of a value on its way back, once, after some part of the snapshot. */
async function damagingRelay(target: string): Promise<{ readonly address: string }> {
  const [host = "", port] = target.split(":");
  const sockets = new Set<Socket>();
  let passed = 0;
  let damaged = false;
  const relay = createServer((incoming) => {
    const outgoing = connect(Number(port), host);
    for (const socket of [incoming, outgoing]) sockets.add(socket.on("error", () => {}));
    incoming.pipe(outgoing);
    outgoing.on("data", (bytes: Buffer) => {
      passed += bytes.length;
      // The letter is inside a value, so that no frame header is damaged.
      const at = damaged || passed < 1_000_000 ? -1 : bytes.indexOf("marked xxxx");
      if (at >= 0) {
        bytes.write("M", at);
        damaged = true;
      }
      if (!incoming.write(bytes)) {
        outgoing.pause();
        incoming.once("drain", () => outgoing.resume());
      }
    });
    incoming.on("close", () => outgoing.destroy());
    outgoing.on("close", () => incoming.destroy());
  });
  await new Promise<void>((resolve) => relay.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    relay.close();
  });
  return { address: `127.0.0.1:${(relay.address() as AddressInfo).port}` };
}
