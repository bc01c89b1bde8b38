/** Knows whether this machine can use one Ceph pool. Nobody waits for a check, and there is one at a time. */

import { omitted } from "../../core/state-machine/model/access/outside-credential.ts";
import type { PoolSpace } from "../disks/pools/pool-directory.ts";
import type { CephAccess } from "./ceph-files.ts";
import { diagnose, fsidOf, fsidProblem, hasInactiveGroups, missingPackage, problemOf } from "./ceph-probe.ts";
import { type CephHealth, probeTimeoutMs, spaceIn, tryWrite, usageOf } from "./ceph-probe.ts";
import { type CephRunner, lacksKey, type RunOptions } from "./ceph-runner.ts";

const checkEveryMs = 10_000;
/** Check interval while the pool has a problem, so that its recovery is noticed soon. */
const recheckEveryMs = 2_000;
/** Interval of the checks that need the expensive program `ceph`. */
const surveyEveryMs = 60_000;

export class CephWatch {
  readonly ceph: CephRunner;
  readonly #nowMs: () => number;
  readonly #ending = new AbortController();
  readonly #options: RunOptions;
  #problem: string | null | undefined;
  #space: PoolSpace | null = null;
  #isChecking = false;
  #checkAtMs = 0;
  #surveyAtMs = 0;
  /** The error of the write that `#problem` explains, or null. Another outcome makes the next survey due. */
  #diagnosed: string | null | undefined;

  constructor(ceph: CephRunner, nowMs: () => number, timeoutMs = probeTimeoutMs) {
    this.ceph = ceph;
    this.#nowMs = nowMs;
    this.#options = { timeoutMs, signal: this.#ending.signal };
  }

  /** Why the pool cannot be used, or null. Undefined until the first check has ended. */
  get problem(): string | null | undefined {
    return this.#problem;
  }

  /** The pool's space, as of the last successful survey. */
  get space(): PoolSpace | null {
    return this.#space;
  }

  /** Checks the pool if that is due. Never rejects. */
  async maintain(): Promise<void> {
    const { signal } = this.#ending;
    if (this.#isChecking || signal.aborted || this.#nowMs() < this.#checkAtMs) return;
    this.#isChecking = true;
    const { access } = this.ceph;
    const problem = await this.#check().catch((error: Error) => `cannot be checked: ${error.message}`);
    this.#isChecking = false;
    if (signal.aborted || access !== this.ceph.access) return;
    this.#problem = problem;
    this.#checkAtMs = this.#nowMs() + (problem === null ? checkEveryMs : recheckEveryMs);
  }

  /** Takes another key or other monitors, and checks them next. */
  change(access: CephAccess): void {
    this.ceph.change(access);
    this.#checkAtMs = 0;
    this.#diagnosed = undefined;
  }

  /** Kills the program of a check that is under way. */
  end(): void {
    this.#ending.abort();
  }

  async #check(): Promise<string | null> {
    const missing = this.ceph.access.key === omitted ? lacksKey : await missingPackage();
    if (missing !== null) {
      this.#diagnosed = undefined;
      return missing;
    }
    const failure = await tryWrite(this.ceph, this.#options);
    const outcome = failure?.message ?? null;
    if (outcome === this.#diagnosed && this.#nowMs() < this.#surveyAtMs) return this.#problem ?? null;
    this.#diagnosed = outcome;
    this.#surveyAtMs = this.#nowMs() + surveyEveryMs;
    if (failure !== null) return diagnose(this.ceph, failure, this.#options);
    try {
      return await this.#survey();
    } catch (error) {
      this.#surveyAtMs = 0;
      return problemOf(this.ceph, error);
    }
  }

  async #survey(): Promise<string | null> {
    const { ceph } = this;
    const { cephPool } = ceph.access;
    // Check the fsid only at first and after a problem: another Ceph can replace this one only after an outage.
    const foreign = this.#problem === null ? null : fsidProblem(ceph, await fsidOf(ceph, this.#options));
    if (foreign !== null) return foreign;
    const usage = await usageOf(ceph, this.#options);
    this.#space = spaceIn(usage, cephPool) ?? this.#space;
    if (this.#problem === undefined) return null;
    const health = await ceph.cephJson<CephHealth>(["health", "detail"], this.#options);
    return hasInactiveGroups(health, usage, cephPool)
      ? "has inactive placement groups in Ceph (PG_AVAILABILITY)"
      : null;
  }
}
