import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, onTestFinished, test } from "vitest";
import { GuestAgent } from "../../../src/drivers/guests/guest-agent.ts";
import { listenIn } from "../../../src/drivers/run-directory.ts";

test("a channel whose output QEMU holds back until the next disconnection is opened again", async () => {
  const dir = { path: mkdtempSync(join(tmpdir(), "blixard-agent-")) };
  const server = await listenIn(dir, "agent.sock");
  const agent = new GuestAgent("web", dir);
  onTestFinished(() => {
    agent.close();
    server.close();
    rmSync(dir.path, { recursive: true });
  });
  let connections = 0;
  server.on("connection", (socket) => {
    const isHeldBack = ++connections === 1;
    createInterface({ input: socket }).on("line", (line) => {
      const [id, verb] = line.split(" ");
      if (!isHeldBack) socket.write(verb === "hello" ? `${id} hello\n` : `${id} x 7\n`);
    });
  });
  const { value } = await agent.run(["true"], new AbortController().signal).next();
  expect([value, connections]).toEqual([{ kind: "exit", code: 7 }, 2]);
}, 60_000);
