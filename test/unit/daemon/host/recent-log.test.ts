import { expect, test } from "vitest";
import { makeLog } from "../../../../src/daemon/host/log.ts";
import { recentLogLines } from "../../../../src/daemon/host/recent-log.ts";

const log = makeLog("n1", "info", () => {});

test("the log for bug reports has no commands, no output of guests, and only the hosts of URLs", () => {
  log.warn("something has failed", {
    command: "patch --password SECRET",
    detail: "the health check printed SECRET",
    error: "VM db was not ready; last console line: SECRET",
    reason: "https://ops:SECRET@chat.example:8443/hooks/SECRET?key=SECRET has refused",
  });
  expect(recentLogLines().at(-1)).not.toContain("SECRET");
  expect(recentLogLines().at(-1)).toMatch(/VM db was not ready.*https:\/\/chat.example:8443 has refused/);
});

test("it keeps the last 1,000 lines", () => {
  for (let line = 1; line <= 1_001; line += 1) log.info("line", { line });
  expect(recentLogLines()).toHaveLength(1_000);
  expect(recentLogLines()[0]).toContain('"line":2,');
});
