import { readFileSync, readlinkSync } from "node:fs";
import { isError, logUnexpected } from "./expected-errors.ts";

/** Returns a text that is equal for all processes with this kernel and this network; empty if it is not known. */
export function machineIdentity(): string {
  try {
    return `${readFileSync("/proc/sys/kernel/random/boot_id", "latin1").trim()} ${readlinkSync("/proc/self/ns/net")}`;
  } catch (error) {
    if (!isError(error, "absent", "denied")) logUnexpected(error);
    return "";
  }
}
