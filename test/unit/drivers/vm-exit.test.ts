import { describe, expect, test } from "vitest";

import { shutdownReason, terminatingSignal } from "../../../src/drivers/qemu/qemu-driver.ts";
import { type Evidence, exitFrom } from "../../../src/drivers/vm-exit.ts";

type Row = readonly [
  what: string,
  stopRequest: Evidence["stopRequest"],
  shutdown: Evidence["exitRecord"]["shutdown"],
  waitStatus: Evidence["waitStatus"],
  how: string,
];

const zero = { code: 0, signal: null };

describe("the reason why a VM ended", () => {
  test.each<Row>([
    ["the guest shut down on request", "stop", "guest-shutdown", zero, "host-stop"],
    ["the guest rebooted on a request to stop", "stop", "guest-reset", zero, "host-stop"],
    ["the guest shut down on request just before it was killed", "kill", "guest-shutdown", zero, "host-stop"],
    ["the guest powered off by itself", null, "guest-shutdown", zero, "guest-shutdown"],
    ["the guest rebooted by itself", null, "guest-reset", zero, "guest-reset"],
    ["the guest panicked", null, "guest-panic", zero, "crash"],
    ["the guest panicked after a request to stop", "stop", "guest-panic", zero, "crash"],
    ["SIGTERM ended a guest that was still booting", "stop", null, { code: null, signal: "SIGTERM" }, "host-stop"],
    ["the driver sent quit to QEMU", "kill", "host-quit", zero, "host-kill"],
    ["the driver sent SIGTERM", "kill", "host-signal", zero, "host-kill"],
    ["another process sent SIGTERM", null, "host-signal", zero, "signal"],
    ["another process sent SIGTERM after a request to stop", "stop", "host-signal", zero, "signal"],
    ["the driver sent SIGKILL", "kill", null, { code: null, signal: "SIGKILL" }, "host-kill"],
    ["the driver sent SIGKILL to an adopted VM", "kill", null, null, "host-kill"],
    ["another process sent SIGKILL", null, null, { code: null, signal: "SIGKILL" }, "signal"],
    ["QEMU aborted", null, null, { code: null, signal: "SIGABRT" }, "crash"],
    ["the sandbox ended QEMU", null, null, { code: null, signal: "SIGSYS" }, "crash"],
    ["QEMU refused to start", null, null, { code: 1, signal: null }, "crash"],
    ["an adopted VM ended without a record", null, null, null, "unknown"],
    ["exit code 0 without a record", null, null, zero, "unknown"],
  ])("%s", (_, stopRequest, shutdown, waitStatus, how) => {
    expect(exitFrom({ stopRequest, exitRecord: { shutdown, signal: null }, waitStatus, fenced: false }).how).toBe(how);
  });

  test.each<Row>([
    ["only the watchdog left a record", null, null, null, "lease-expired"],
    ["the daemon saw the SIGKILL of the watchdog", null, null, { code: null, signal: "SIGKILL" }, "lease-expired"],
    [
      "the daemon and the watchdog killed it at the same time",
      "kill",
      null,
      { code: null, signal: "SIGKILL" },
      "lease-expired",
    ],
    ["the guest had shut down before the watchdog killed it", "stop", "guest-shutdown", zero, "host-stop"],
    ["QEMU aborted before the watchdog killed it", null, null, { code: null, signal: "SIGABRT" }, "crash"],
  ])("%s", (_, stopRequest, shutdown, waitStatus, how) => {
    expect(exitFrom({ stopRequest, exitRecord: { shutdown, signal: null }, waitStatus, fenced: true }).how).toBe(how);
  });

  test("the signal is taken from the record of the VM if the exit status has none", () => {
    const exitRecord = { shutdown: "host-signal", signal: "SIGTERM" } as const;
    expect(exitFrom({ stopRequest: null, exitRecord, waitStatus: zero, fenced: false })).toEqual({
      how: "signal",
      code: 0,
      signal: "SIGTERM",
    });
  });

  test("the reason and the signal are found in QEMU's events and stderr", () => {
    const record = [
      '{"QMP": {"version": {}}}',
      '{"timestamp": {"seconds": 1, "microseconds": 2}, "event": "POWERDOWN"}',
      '{"timestamp": {"seconds": 1, "microseconds": 3}, "event": "SHUTDOWN", "data": {"guest": true, "reason": "guest-shutdown"}}',
      "",
    ].join("\r\n");
    expect(shutdownReason(record)).toBe("guest-shutdown");
    const quit = '{"event": "SHUTDOWN", "data": {"guest": false, "reason": "host-qmp-quit"}}';
    expect(shutdownReason(record + quit)).toBe("guest-shutdown");
    expect(shutdownReason("")).toBeNull();
    expect(shutdownReason('{"event": "SHUTDOWN", "da')).toBeNull();
    expect(terminatingSignal("qemu-system-x86_64: terminating on signal 15 from pid 1 (init)\n")).toBe("SIGTERM");
    expect(terminatingSignal("")).toBeNull();
  });
});
