/** The health of a VM, and the form in which a row stores its health check. */

import type { HealthCheck, HealthFound, HealthProbe, VmRecord } from "../records.ts";

/**
 * Returns the health of a VM, or null if it has no health check. `unknown` means that the check has had no result since
 * the VM started.
 */
export function healthOf(vm: VmRecord): HealthFound["state"] | "unknown" | null {
  if (vm.spec.health === undefined) return null;
  return runsAsDesired(vm) && vm.health?.generation === vm.generation ? vm.health.state : "unknown";
}

/** Returns whether the VM runs, as its latest generation asks. */
export function runsAsDesired({ desired, observed, generation, observedGeneration }: VmRecord): boolean {
  return desired === "running" && observed === "running" && observedGeneration === generation;
}

/** Copies the check with its fields in a fixed order, because rows are compared byte by byte. */
export function checkCopy({ probe, intervalMs, timeoutMs, threshold }: HealthCheck): HealthCheck {
  return { probe: probeCopy(probe), intervalMs, timeoutMs, threshold };
}

function probeCopy(probe: HealthProbe): HealthProbe {
  switch (probe.kind) {
    case "process":
      return { kind: probe.kind };
    case "console":
      return { kind: probe.kind, text: probe.text };
    case "tcp":
      return { kind: probe.kind, port: probe.port };
    case "http":
      return { kind: probe.kind, port: probe.port, path: probe.path };
    case "exec":
      return { kind: probe.kind, argv: [...probe.argv] };
  }
}
