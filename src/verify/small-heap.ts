import { setFlagsFromString } from "node:v8";

/**
 * Little of the memory that a long trace uses stays in use. Early garbage collection keeps the heap small at little
 * cost.
 */
export function keepHeapSmall(): void {
  setFlagsFromString("--heap-growing-percent=50");
}
