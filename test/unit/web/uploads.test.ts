/** Uploads in pieces, and the jobs that wait for them. */

import { existsSync, readFileSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { errorOf } from "../../../src/web/server/actions.ts";
import { Jobs } from "../../../src/web/server/jobs.ts";
import { addPiece, receiveUpload, requireSpace } from "../../../src/web/server/uploads.ts";

const newJobs = () => new Jobs((thrown) => errorOf(thrown, false));

function begin(jobs: Jobs, bytes: number) {
  const paths: string[] = [];
  const use = async (path: string) => (paths.push(path), { text: readFileSync(path, "utf8") });
  const { job } = jobs.start({ title: "up", mayCancel: true, work: (parts) => receiveUpload(jobs, parts, bytes, use) });
  return { job, paths, send: (offset: number, text: string) => addPiece(jobs, job, offset, Buffer.from(text)) };
}

test("a piece counts once and only at its place, and the file is deleted afterwards", async () => {
  const jobs = newJobs();
  const { send, paths } = begin(jobs, 6);
  expect(await Promise.all([send(0, "abc"), send(0, "abc"), send(4, "ef"), send(NaN, "x")])).toEqual([3, 3, 3, 3]);
  expect(jobs.all).toMatchObject([{ state: "running", percent: 50, text: "Uploading: 50 % of 6 B." }]);
  await expect(send(3, "defg")).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  await send(3, "def");
  await expect.poll(() => jobs.all).toMatchObject([{ state: "done", text: "abcdef" }]);
  expect(paths.map(existsSync)).toEqual([false]);
  await expect(send(6, "g")).rejects.toMatchObject({ code: "NOT_FOUND" });
});

test("another user can neither add to an upload nor cancel it", async () => {
  const jobs = newJobs();
  const others = newJobs();
  const { job, send } = begin(jobs, 6);
  await expect(addPiece(others, job, 0, Buffer.from("x"))).rejects.toMatchObject({ code: "NOT_FOUND" });
  others.dismiss(job);
  expect(await send(0, "abc")).toBe(3);
  jobs.dismiss(job);
  await expect.poll(() => jobs.all).toEqual([]);
});

test("a user has four jobs at a time, and an upload without pieces ends", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const jobs = newJobs();
  for (let count = 0; count < 4; count++) begin(jobs, 1);
  expect(() => begin(jobs, 1)).toThrow("4 of your uploads");
  vi.advanceTimersByTime(120_000);
  vi.useRealTimers();
  await expect.poll(() => jobs.running).toBe(0);
  expect(jobs.all[0]).toMatchObject({ state: "failed", text: "The browser has stopped sending the file." });
});

test("an empty file and one without room are refused before anything is sent", async () => {
  await expect(requireSpace("a.img", 0)).rejects.toThrow("a.img is empty");
  await expect(requireSpace("a.img", 2 ** 52)).rejects.toMatchObject({ code: "DISK_FULL" });
});
