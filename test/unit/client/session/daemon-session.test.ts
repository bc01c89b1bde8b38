/** The time limits of requests, with and without `--timeout`. */

import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import type { DaemonSession } from "../../../../src/client/session/daemon-session.ts";
import { importImage } from "../../../../src/client/disks/image-import.ts";
import { Progress } from "../../../../src/cli/terminal/progress.ts";
import type { CallOptions, Connection } from "../../../../src/transport/client.ts";
import { FakeClock } from "../fake-clock.ts";
import { commandSession } from "../../../../src/cli/session/command-session.ts";

/** The time limit of each request in milliseconds, by its name. */
let given: [name: string, timeoutMs: number | undefined][] = [];
let clock: FakeClock;
/** Time that the daemon needs for each part of an image. */
const uploadMs = 8_000;

beforeEach(() => {
  given = [];
  clock = new FakeClock();
});

const note = (name: string, options?: CallOptions): void => void given.push([name, options?.timeoutMs]);

const connection = {
  cluster: {
    identify: async () => ({ program: { most: 9 } }),
    nodeStatus: async (_request: object, options?: CallOptions) => (
      note("status", options),
      { groups: [{ appliedIndex: 7 }] }
    ),
  },
  kv: {
    get: async (_request: object, options?: CallOptions) => (note("get", options), { item: null }),
    put: async (_request: object, options?: CallOptions) => (note("put", options), { index: 8, version: 1 }),
  },
  vm: { type: async (_request: object, options?: CallOptions) => (note("type", options), {}) },
  image: {
    upload: async ({ offset, data }: { offset: number; data: Uint8Array }, options?: CallOptions) => {
      note("upload", options);
      clock.timeMs += uploadMs;
      return { received: offset + data.length };
    },
    add: async (_request: object, options?: CallOptions) => (note("add", options), { index: 9, image: null }),
  },
  close: () => {},
} as unknown as Connection;

const session = (timeoutMs: number | null): DaemonSession =>
  commandSession({ address: "127.0.0.1:1", timeoutMs, notify: () => {}, clock, connect: () => connection });

const put = (daemon: DaemonSession) =>
  daemon.write((client, request, options) => client.kv.put({ request, key: "/a", value: "1" }, options));

describe("without --timeout", () => {
  test("each request has its own time limit, however long the command has run", async () => {
    const daemon = session(null);
    clock.timeMs = 3_600_000;
    await daemon.read((client, options) => client.kv.get({ key: "/a" }, options));
    await put(daemon);
    await daemon.once((client, options) => client.vm.type({ name: "web", data: Buffer.from("x") }, options));
    expect(given).toEqual([
      ["get", 10_000],
      ["status", 5_000],
      ["put", 10_000],
      ["type", 10_000],
    ]);
  });

  test("a wait has its own time limit", async () => {
    const daemon = session(null);
    clock.timeMs = 3_600_000;
    const waited = daemon.wait(async () => ({ done: false, state: "VM web is starting" }), "VM web to run");
    await expect(waited).rejects.toThrow("waited 1 min for VM web to run");
  });
});

describe("with --timeout", () => {
  test("all requests of the command share its time limit", async () => {
    const daemon = session(30_000);
    clock.timeMs = 20_000;
    await put(daemon);
    expect(given).toEqual([
      ["status", 5_000],
      ["put", 10_000],
    ]);
  });

  test("no request is sent after the time limit, and the error says so", async () => {
    const daemon = session(30_000);
    clock.timeMs = 30_000;
    await expect(put(daemon)).rejects.toMatchObject({
      code: "TIMEOUT",
      message: expect.stringMatching(/longer than the 30 s of --timeout.*not sent/),
    });
    expect(given).toEqual([]);
  });
});

/** The last requests for a file of 3 MB, in pieces of 1 MiB. */
const largeUpload = [
  ["upload", 10_000],
  ["upload", 10_000],
  ["upload", 10_150],
  ["status", 5_076],
  ["add", 10_151],
];

describe("image import", () => {
  let directory: string;
  beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), "blixard-import-"))));
  afterEach(() => rmSync(directory, { recursive: true }));

  test("adds the image to the catalogue after an upload that took longer than the time limit of a request", async () => {
    const files = { kernel: join(directory, "vmlinuz"), initrd: join(directory, "initrd.img") };
    for (const file of Object.values(files)) writeFileSync(file, "content");
    await importImage(session(null), { name: "web", files }, new Progress({ write: () => {} }));
    expect(clock.timeMs).toBe(4 * uploadMs);
    expect(given.at(-1)).toEqual(["add", 10_001]);
  });

  test("gives the daemon time to read a large file again before it answers the last piece and names the image", async () => {
    const files = { kernel: join(directory, "vmlinuz"), initrd: join(directory, "initrd.img") };
    for (const file of Object.values(files)) writeFileSync(file, "content");
    writeFileSync(files.initrd, Buffer.alloc(3_000_000, 1));
    await importImage(session(null), { name: "web", files }, new Progress({ write: () => {} }));
    expect(given.slice(-5)).toEqual(largeUpload);
  });

  test("sends the zeros of a file to a daemon that does not understand their number", async () => {
    const files = { kernel: join(directory, "vmlinuz"), disk: join(directory, "disk.raw") };
    for (const file of Object.values(files)) writeFileSync(file, "content");
    truncateSync(files.disk, 3_000_000);
    await importImage(session(null), { name: "web", files }, new Progress({ write: () => {} }));
    // The second piece begins with an attempt to give the number.
    expect(given.slice(-6)).toEqual([...largeUpload.slice(0, 1), ["upload", 10_150], ...largeUpload.slice(1)]);
  });
});
