import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { isMachineStopping } from "../../../../src/cli/terminal/service-manager.ts";

const timeoutMs = 1_000;
let directory: string;

/** A real systemd cannot be made to hang. */
function systemctl(script: string): void {
  writeFileSync(join(directory, "systemctl"), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "blixard-systemctl-"));
  vi.stubEnv("NOTIFY_SOCKET", join(directory, "notify"));
  vi.stubEnv("PATH", `${directory}:${process.env["PATH"]}`);
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(directory, { recursive: true });
});

test.each([
  ["running", false],
  ["degraded", false],
  ["stopping", true],
])("the state %s decides whether the guests are shut down", (state, isStopping) => {
  systemctl(`echo ${state}`);
  expect(isMachineStopping()).toBe(isStopping);
});

test("systemd is asked again after a timeout", () => {
  systemctl(`if mkdir ${directory}/asked; then exec sleep 30; fi; echo running`);
  expect(isMachineStopping(timeoutMs)).toBe(false);
});

test("the guests are shut down if systemd never answers", () => {
  systemctl("exec sleep 30");
  expect(isMachineStopping(100)).toBe(true);
});
