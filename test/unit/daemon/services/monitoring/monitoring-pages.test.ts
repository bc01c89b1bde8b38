/** What `/livez` and `/readyz` depend on. */

import { expect, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import { Registry } from "../../../../../src/monitoring/metrics/registry.ts";
import {
  type MonitoringParts,
  monitoringPages,
} from "../../../../../src/daemon/services/monitoring/monitoring-pages.ts";

const healthy: MonitoringParts = {
  registry: new Registry(),
  clock: () => 0,
  writingMs: () => 0,
  isRunning: () => true,
  linearize: () => Promise.resolve(),
};
const noQuorum = (): Promise<void> => Promise.reject(new UserError("NO_QUORUM", "no quorum answered"));

const read = (parts: Partial<MonitoringParts>, path: string, query = "") =>
  monitoringPages({ ...healthy, ...parts })
    .find((page) => page.path === path)!
    .answer(query);

test("/livez fails only if the disk hangs, also without a quorum", async () => {
  expect(await read({ linearize: noQuorum }, "/livez")).toEqual({ status: 200, text: "ok\n" });
  expect(await read({ writingMs: () => 29_000 }, "/livez")).toMatchObject({ status: 200 });
  expect(await read({ writingMs: () => 31_000 }, "/livez")).toEqual({
    status: 503,
    text: "the disk has not completed a write for 31 s\n",
  });
});

test("/readyz says why the node serves no consistent reads, and lists each check", async () => {
  expect(await read({}, "/readyz")).toEqual({ status: 200, text: "ok\n" });
  const text = "the node cannot serve consistent reads: no quorum answered\n";
  expect(await read({ linearize: noQuorum }, "/readyz")).toEqual({ status: 503, text });
  expect(await read({ isRunning: () => false }, "/readyz", "verbose")).toEqual({
    status: 503,
    text: "running: the daemon is starting or stopping\nreads: not checked\n",
  });
});

test("many requests for /readyz cause one read in a second", async () => {
  let reads = 0;
  let nowMs = 0;
  const pages = monitoringPages({
    ...healthy,
    clock: () => nowMs,
    linearize: () => {
      reads += 1;
      return Promise.resolve();
    },
  });
  const ready = pages.find(({ path }) => path === "/readyz")!;
  await Promise.all([ready.answer(""), ready.answer("")]);
  expect(reads).toBe(1);
  nowMs = 1_001;
  await ready.answer("");
  expect(reads).toBe(2);
});
