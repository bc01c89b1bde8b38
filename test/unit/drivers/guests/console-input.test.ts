/** QEMU serves one client of a serial line at a time, so a forgotten connection would block all later input. */

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ConsoleInput } from "../../../../src/drivers/guests/console-input.ts";

test("input that arrives while an idle connection closes leaves no connection behind", async () => {
  const path = mkdtempSync(join(tmpdir(), "blixard-console-"));
  const received: string[] = [];
  const server = createServer((socket) => {
    const at = received.push("") - 1;
    socket.on("data", (data) => (received[at] += String(data)));
  });
  await once(server.listen(join(path, "serial.sock")), "listening");
  const input = new ConsoleInput("db", { path }, "serial.sock");
  onTestFinished(() => {
    input.close();
    server.close();
    rmSync(path, { recursive: true });
  });
  const type = async (key: string): Promise<void> => {
    await input.write(Buffer.from(key));
    await expect.poll(() => received.join(""), { timeout: 30_000 }).toContain(key);
  };

  await type("a");
  input.close();
  await type("b");
  await type("c");
  expect(received).toEqual(["a", "bc"]);

  input.close();
  server.close();
  await expect(input.write(Buffer.from("d"))).rejects.toThrow(/nothing can be typed .* db: .*ENOENT/);
});
