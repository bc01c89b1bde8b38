import { describe, expect, test } from "vitest";
import { Cluster } from "../../system/support/cluster.ts";
import { Pace, always, eventually } from "../../system/support/eventually.ts";
import type { TestNode } from "../../system/support/test-node.ts";

const waitMs = 60_000;

describe("eventually", () => {
  test("repeats a condition whose assertion fails", async () => {
    let attempts = 0;
    const condition = (): number => {
      expect(++attempts).toBe(3);
      return attempts;
    };
    expect(await eventually(condition, waitMs, "the third attempt")).toBe(3);
  });

  test("fails at once with an error from `always`, also through another wait", async () => {
    let attempts = 0;
    const condition = (): true => {
      always(() => expect(++attempts).toBe(3));
      return true;
    };
    const waiting = eventually(() => eventually(condition, waitMs, "inner"), waitMs, "outer");
    await expect(waiting).rejects.toMatchObject({ actual: 1, expected: 3 });
    expect(attempts).toBe(1);
  });
});

describe("converged", () => {
  /** Each node reports its states in order, and then stays in the last. A state is an applied index and a digest. */
  function converged(...nodes: (readonly [number, string])[][]): Promise<unknown> {
    const among = nodes.map((states) => ({
      groupStatus: async () => {
        const [appliedIndex, digest] = states.length > 1 ? states.shift()! : states[0]!;
        return { appliedIndex, commitIndex: appliedIndex, digest, configurationIndex: 1, members: [] };
      },
    }));
    return new Cluster("").converged(waitMs, among as unknown as TestNode[]);
  }
  const last = [6, "last"] as const;

  test("waits for a node that is behind", async () => {
    expect(await converged([last], [[5, "a"], last])).toMatchObject({ appliedIndex: 6, digest: "last" });
  });

  test("fails if digests differ at one index, although a later entry makes them equal", async () => {
    await expect(converged([[5, "a"], last], [[5, "b"], last])).rejects.toThrow("a at 5, b at 5");
  });

  test("also while a third node is at another index", async () => {
    await expect(converged([[5, "a"], last], [[5, "b"], last], [last])).rejects.toThrow("a at 5, b at 5");
  });
});

describe("the pace", () => {
  /** A machine whose next starts take `startsMs`, and all later ones 30 ms. */
  function machineWith(...startsMs: number[]) {
    const machine = { nowMs: 0, load: 0, startsMs };
    const pace = new Pace({
      nowMs: () => machine.nowMs,
      startProgram: () => void (machine.nowMs += machine.startsMs.shift() ?? 30),
      load: () => machine.load,
    });
    return { machine, pace };
  }

  test("follows a slow start for a minute, and then forgets it", () => {
    const { machine, pace } = machineWith(600);
    expect(pace.factor()).toBe(10);
    machine.nowMs += 50_000;
    expect(pace.factor()).toBe(10);
    machine.nowMs += 10_000;
    expect(pace.factor()).toBe(1);
  });

  test("rises as soon as the machine slows down", () => {
    const { machine, pace } = machineWith();
    expect(pace.factor()).toBe(1);
    machine.nowMs += 1_000;
    machine.startsMs.push(240);
    expect(pace.factor()).toBe(4);
  });

  test("does not trust one fast start", () => {
    expect(machineWith(30, 30, 180).pace.factor()).toBe(3);
  });

  test("is at least the load", () => {
    const { machine, pace } = machineWith();
    machine.load = 3.5;
    expect(pace.factor()).toBe(3.5);
  });
});
