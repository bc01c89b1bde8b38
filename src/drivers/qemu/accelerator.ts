/** Detects hardware virtualisation, and determines the kernel arguments for emulated guests. */

import { open, readFile } from "node:fs/promises";

import { fallBack } from "../../base/os/expected-errors.ts";
import type { KvmObstacle } from "../driver.ts";
import { type Qmp, QmpError } from "./qmp-commands.ts";

/** Asks a running QEMU. The older command is deprecated wherever the newer one exists. */
export async function acceleratorOf(qmp: Qmp): Promise<"kvm" | "tcg"> {
  const answer = await qmp.ask("query-accelerators");
  if (answer.kind === "ok") return (answer.value as { readonly enabled: string }).enabled === "kvm" ? "kvm" : "tcg";
  if (answer.kind !== "refused") throw new QmpError("query-accelerators", answer);
  return (await qmp.must<{ readonly enabled: boolean }>("query-kvm")).enabled ? "kvm" : "tcg";
}

/** Returns `kvm` if KVM is usable, otherwise `tcg`. */
export async function detectAccelerator(): Promise<"kvm" | "tcg"> {
  return (await findKvmObstacle()) === null ? "kvm" : "tcg";
}

/**
 * Returns why KVM cannot be used, or null if the processor has VMX or SVM and the device can be opened. On a nested
 * host without these flags the device can be opened as well, but then QEMU aborts or the guest fails; `accel=kvm:tcg`
 * does not fall back in this case.
 */
export async function findKvmObstacle(cpuinfoPath = "/proc/cpuinfo", device = "/dev/kvm"): Promise<KvmObstacle | null> {
  const cpuinfo = await readFile(cpuinfoPath, "utf8").catch(fallBack("", "absent"));
  if (!hasVirtualization(cpuinfo)) return processorObstacle(cpuinfo);
  try {
    await (await open(device, "r+")).close();
    return null;
  } catch (error) {
    return deviceObstacle(device, (error as NodeJS.ErrnoException).code ?? String(error), cpuinfo);
  }
}

function processorObstacle(cpuinfo: string): KvmObstacle {
  if (!/^flags\s*:/m.test(cpuinfo))
    return {
      code: "no-x86",
      reason: "/proc/cpuinfo shows no x86 processor",
      next: "Run VMs on an x86-64 machine whose daemon can read /proc/cpuinfo.",
    };
  if (/^flags\s*:.*\bhypervisor\b/m.test(cpuinfo))
    return {
      code: "no-nesting",
      reason: "this machine is a VM whose processor has no VMX or SVM flag",
      next: "Enable nested virtualization on its host, or use a physical machine.",
    };
  return {
    code: "no-processor-flag",
    reason: "the processor has no VMX or SVM flag",
    next: "Enable Intel VT-x or AMD-V in the firmware settings of the machine.",
  };
}

/** Explains the error with which `device` could not be opened. */
export function deviceObstacle(device: string, errorCode: string, cpuinfo: string): KvmObstacle {
  const load = `Run \`modprobe ${/^flags\s*:.*\bvmx\b/m.test(cpuinfo) ? "kvm_intel" : "kvm_amd"}\``;
  const restart = "Then restart the daemon.";
  if (errorCode === "ENOENT")
    return {
      code: "no-device",
      reason: `${device} is missing`,
      next: `${load}; if that fails, check the firmware settings. A container needs the device from its host. ${restart}`,
    };
  if (errorCode === "EACCES" || errorCode === "EPERM")
    return {
      code: "no-permission",
      reason: `the daemon has no permission to open ${device}`,
      next: `Add its user to the group of the device, usually kvm, or allow the device in its container. ${restart}`,
    };
  return {
    code: "device-error",
    reason: `${device} cannot be opened: ${errorCode}`,
    next: `${load}, and look for errors of KVM in \`dmesg\`. ${restart}`,
  };
}

/** True when the flags in /proc/cpuinfo include VMX or SVM. */
export function hasVirtualization(cpuinfo: string): boolean {
  return /^flags\s*:.*\b(vmx|svm)\b/m.test(cpuinfo);
}

/**
 * Returns the kernel arguments for an emulated guest.
 *
 * - Under TCG, a guest with hardware-reduced ACPI has no PIT, HPET or PM timer. Without the frequency of the TSC it
 *   cannot calibrate its timers, and hangs during boot.
 * - Nor is there a better clock to check the TSC against. Without `reliable`, the guest keeps a tick of 250 Hz, which
 *   doubles what it costs while idle, and gives up the TSC if it has to wait for a processor.
 * - The tests that the kernel makes of its own cryptography take a seventh of the boot.
 */
export async function emulationArguments(): Promise<readonly string[]> {
  const cpuinfo = await readFile("/proc/cpuinfo", "utf8").catch(fallBack("", "absent"));
  return [`tsc_early_khz=${tscKhz(cpuinfo)}`, "tsc=reliable", "cryptomgr.notests"];
}

/**
 * Returns the TSC frequency. The TSC runs at the nominal frequency, which Intel includes in the model name. "cpu MHz"
 * may be the current frequency, so the highest value is used. Without either, the result is 2 GHz: the guest boots, but
 * its clock is inaccurate.
 */
export function tscKhz(cpuinfo: string): number {
  const nominal = /^model name\s*:.*@ ([\d.]+)GHz/m.exec(cpuinfo)?.[1];
  if (nominal !== undefined) return Math.round(Number(nominal) * 1e6);
  const momentary = [...cpuinfo.matchAll(/^cpu MHz\s*:\s*([\d.]+)/gm)].map((it) => Number(it[1]));
  return momentary.length === 0 ? 2_000_000 : Math.round(Math.max(...momentary) * 1000);
}
