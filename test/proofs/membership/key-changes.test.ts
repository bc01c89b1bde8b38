/**
 * A node is killed at each step of `cluster secure` and `cluster rotate-ca`. The repeated command finishes the work.
 */

import { expect, test, vi } from "vitest";
import { listAuthorities } from "../../../src/core/state-machine/state/query.ts";
import type { Certificates } from "../../../src/daemon/membership/certificates.ts";
import { KeyRoom } from "../../unit/daemon/membership/key-room.ts";

const ids = ["n1", "n2", "n3"];

async function openCluster(): Promise<KeyRoom> {
  const room = new KeyRoom(ids);
  for (const id of ids) await room.start(id);
  return room;
}

async function securedCluster(): Promise<KeyRoom> {
  const room = await openCluster();
  await room.repeat(secure);
  await room.settle();
  return room;
}

async function secure(certificates: Certificates): Promise<void> {
  const missing = await certificates.secure(100_000);
  if (missing.length > 0) throw new Error("some members have no key yet");
}

const rotate = (certificates: Certificates): Promise<void> => certificates.rotate(false, 100_000);
const finishRotation = (certificates: Certificates): Promise<void> => certificates.rotate(true, 100_000);

const pinsOf = (room: KeyRoom): readonly string[] => listAuthorities(room.log.state).map(({ pin }) => pin);

/** Kills the node at its first step, in the next run at its second, and so on. Returns the number of steps. */
async function atEachStep(
  create: () => Promise<KeyRoom>,
  node: string,
  command: (certificates: Certificates) => Promise<unknown>,
  finish: (room: KeyRoom) => Promise<void>,
): Promise<number> {
  for (let step = 1; ; step += 1) {
    const room = await create();
    const wasKilled = await room.killDuring({ node, step }, command);
    if (wasKilled) {
      await room.start(node);
      await finish(room);
    }
    room.close();
    if (!wasKilled) return step - 1;
  }
}

test.each(["n1", "n2"])("cluster secure, while %s is killed", async (node) => {
  const steps = await atEachStep(openCluster, node, secure, async (room) => {
    await room.repeat(secure);
    await room.settle();
    expect(pinsOf(room)).toHaveLength(1);
  });
  expect(steps).toBeGreaterThan(5);
});

test("cluster rotate-ca, while the leader is killed", async () => {
  const steps = await atEachStep(securedCluster, "n1", rotate, async (room) => {
    // The command may have done its work before the node died. Then the next one is --finish.
    await room.repeat(rotate).catch((error: unknown) => expect(String(error)).toContain("is being replaced"));
    await room.settle();
    expect(pinsOf(room).length).toBeGreaterThan(1);
    await room.repeat(finishRotation);
    await room.settle();
    expect(pinsOf(room)).toHaveLength(1);
  });
  expect(steps).toBeGreaterThan(5);
});

test("cluster rotate-ca has succeeded, and the leader is killed before the others have the next keys", async () => {
  let hasSucceeded = false;
  let deaths = 0;
  const create = (): Promise<KeyRoom> => {
    hasSucceeded = false;
    return securedCluster();
  };
  const rotateOnce = (certificates: Certificates): Promise<void> =>
    rotate(certificates).then(() => void (hasSucceeded = true));
  await atEachStep(create, "n1", rotateOnce, async (room) => {
    if (!hasSucceeded) return;
    deaths += 1;
    // No command is needed any more, and the authority that it has created is not lost.
    await room.settle();
    expect(pinsOf(room)).toHaveLength(2);
  });
  expect(deaths).toBeGreaterThan(1);
});

test("the leader is lost before the others have the next keys", async () => {
  const room = await securedCluster();
  await room.once(rotate);
  room.stop("n1");
  const canSign = (): Promise<unknown> => room.once(async (certificates) => certificates.canSign);
  await vi.waitFor(async () => expect(await canSign()).toBe(false));
  const settled = (): Promise<unknown> => room.once((certificates) => certificates.settle(100_000));
  const problem = {
    message: "no voter that answers can sign certificates",
    place: { next: expect.stringContaining("`blixard cluster rotate-ca`") },
  };
  await expect(settled()).rejects.toMatchObject(problem);
  await expect(settled()).rejects.toMatchObject(problem);
  expect(room.warnings).toEqual([`n2: ${problem.message}`]);

  await room.repeat(rotate);
  await room.settle();
  expect(await canSign()).toBe(true);
});

test.each([0, 1])("cluster rotate-ca has no quorum after %i entries, which are committed later", async (entries) => {
  const room = await securedCluster();
  room.entriesInTime = entries;
  await expect(room.once(rotate)).rejects.toThrow("no quorum");
  room.entriesInTime = Infinity;
  await room.repeat(rotate).catch((error: unknown) => expect(String(error)).toContain("is being replaced"));
  await room.settle();
  expect(pinsOf(room)).toHaveLength(2);
});

test("cluster rotate-ca --finish, while the leader is killed", async () => {
  const rotated = async (): Promise<KeyRoom> => {
    const room = await securedCluster();
    await room.repeat(rotate);
    await room.settle();
    return room;
  };
  const steps = await atEachStep(rotated, "n1", finishRotation, async (room) => {
    await room.repeat(finishRotation);
    await room.settle();
    expect(pinsOf(room)).toHaveLength(1);
  });
  expect(steps).toBeGreaterThan(2);
});

test("cluster secure and rotate-ca, while a member is off", async () => {
  const room = await openCluster();
  room.stop("n3");
  await room.repeat((certificates) => certificates.secure(100_000));
  // The seal key is secret, so nodes send it only when all connections are encrypted.
  const open = ["n1 accepts plain connections", "n2 has no seal key", "n2 accepts plain connections"];
  await vi.waitFor(() => expect(room.problems()).toEqual(open), { timeout: 10_000 });
  await room.start("n3");
  await room.repeat(secure);
  await room.settle();
  room.stop("n3");
  await room.repeat(rotate);
  await room.settle();
  await room.repeat(finishRotation);
  await room.start("n3");
  await room.settle();
  expect(pinsOf(room)).toHaveLength(1);
});
