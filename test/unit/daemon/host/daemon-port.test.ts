import { expect, test } from "vitest";
import { DaemonPort } from "../../../../src/daemon/host/daemon-port.ts";

/** Makes a port that only records the addresses on which a daemon would listen. */
function portOf(listen: string): { readonly port: DaemonPort; readonly bound: readonly string[] } {
  const bound: string[] = [];
  const bind = (address: string): Promise<string> => {
    bound.push(address);
    return Promise.resolve(address);
  };
  return { port: new DaemonPort(listen, { bind }), bound };
}

test("a new node opens a port for other machines only when it founds or joins a cluster with keys", async () => {
  const { port, bound } = portOf("10.0.0.1:7100");
  expect(await port.start({ isMember: false, hasKeys: false })).toBe("10.0.0.1:7100");
  expect([port.isWaiting, bound]).toEqual([true, []]);
  await expect(port.open(false)).rejects.toThrow("the nodes of this cluster have no keys");
  expect(bound).toEqual([]);
  await port.open(true);
  await port.open(true);
  expect([port.isWaiting, bound]).toEqual([false, ["10.0.0.1:7100"]]);
});

test("a member of a cluster without keys does not listen for other machines", async () => {
  for (const listen of ["10.0.0.1:7100", "127.example.org:7100"]) {
    const { port, bound } = portOf(listen);
    await expect(port.start({ isMember: true, hasKeys: false })).rejects.toMatchObject({
      code: "INVALID_CONFIG",
      message: `other machines can reach ${listen}, but the nodes of this cluster have no keys`,
      place: { next: expect.stringContaining("blixard cluster secure") },
    });
    expect(bound).toEqual([]);
  }
});

test("a port on loopback opens at once", async () => {
  const { port, bound } = portOf("127.0.0.1:0");
  await port.start({ isMember: false, hasKeys: false });
  expect([port.isWaiting, bound]).toEqual([false, ["127.0.0.1:0"]]);
});
