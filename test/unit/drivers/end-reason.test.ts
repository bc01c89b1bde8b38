import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import type { VmExit } from "../../../src/core/state-machine/model/records.ts";
import { endReason } from "../../../src/drivers/end-reason.ts";
import { ownEnd } from "../../../src/core/worker/vms/vm-report.ts";

const path = mkdtempSync(join(tmpdir(), "blixard-reason-"));
afterEach(() => rmSync(path, { recursive: true, force: true }));

const crash: VmExit = { how: "crash", code: 1, signal: null };
const portTaken = [
  "qemu-system-x86_64: warning: TCG doesn't support requested feature",
  `qemu-system-x86_64: -netdev user,id=net0,${"hostfwd=tcp:127.0.0.1:8081-:81,".repeat(9)}hostfwd=tcp:127.0.0.1:8080-:80: Could not set up host forwarding rule 'tcp:127.0.0.1:8080-:80'`,
].join("\n");
const killed: VmExit = { how: "signal", code: null, signal: "SIGKILL" };
const unrelated = "qemu-system-x86_64: Slirp: Failed to send packet, ret: -1";
const requestFailed = "qemu-system-x86_64: rbd request failed: cmd 1 offset 512 bytes 512 flags 0 task.ret -108";
const fenced = "Ceph has put it on its blocklist, so it must not write its disk again";

/** Returns the reported reason for a VM that has left these files. */
async function reported(exit: VmExit, files: Readonly<Record<string, string>>): Promise<string | null> {
  mkdirSync(path, { recursive: true });
  for (const [file, text] of Object.entries(files)) writeFileSync(join(path, file), text);
  const { failure } = ownEnd(exit);
  const reason = failure === null ? null : await endReason({ path }, exit);
  return reason === null ? failure : `${failure}: ${reason}`;
}

test.each([
  [
    "a port that is in use",
    crash,
    { "driver.log": portTaken },
    "it ended by itself (crash): qemu-system-x86_64: Could not set up host forwarding rule 'tcp:127.0.0.1:8080-:80'",
  ],
  [
    "a QEMU that printed further errors after Ceph had fenced it",
    crash,
    { "driver.log": `${requestFailed}\n${fenced}\n${requestFailed}\n` },
    `it ended by itself (crash): ${fenced}`,
  ],
  ["a QEMU that somebody has killed", killed, { ready: "", "driver.log": unrelated }, "it was killed by SIGKILL"],
  [
    "a QEMU that the daemon has killed for Ceph",
    killed,
    { "driver.log": fenced },
    `it was killed by SIGKILL: ${fenced}`,
  ],
  [
    "an adopted QEMU that has vanished",
    { how: "unknown", code: null, signal: null },
    { ready: "", "driver.log": unrelated },
    `it has ended, and nothing shows how: its last message, which may be unrelated, was: ${unrelated}`,
  ],
  [
    "a kernel panic",
    crash,
    { ready: "", "console.log": "[ 1.2] Kernel panic - not syncing: VFS: no root\r\n[ 1.3] ---\r\n" },
    "it ended by itself (crash): Kernel panic - not syncing: VFS: no root",
  ],
  [
    "a service that failed during its start",
    { ...crash, how: "exited" },
    { "console.log": "Traceback:\nModuleNotFoundError: flask\n" },
    "it exited with code 1: ModuleNotFoundError: flask",
  ],
  [
    "a missing program",
    { ...crash, how: "exited", code: 127 },
    { ready: "", "console.log": "setpriv: failed to execute nginx: No such file\n" },
    "it exited with code 127: setpriv: failed to execute nginx: No such file",
  ],
  [
    "a service that failed later, whose last line is not an error",
    { ...crash, how: "exited" },
    { ready: "", "console.log": "GET /\n" },
    "it exited with code 1",
  ],
  ["a normal end", { how: "guest-shutdown", code: 0, signal: null }, { "console.log": "reboot: Power down\n" }, null],
] as const)("the reported reason for %s", async (_what, exit, files, failure) => {
  expect(await reported(exit, files)).toBe(failure);
});
