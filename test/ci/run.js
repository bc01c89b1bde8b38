/** Runs parts of CI, and notes their results. */

import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { enterNewGroup, removeGroup } from "./control-group.js";
import { costsOfFiles, measureSpeed, startMeter } from "./costs.js";
import { noteResult } from "./local-results.js";
import { cleanCommit, git, trackedChanges } from "./passes.js";
import { Steps } from "./steps.js";

export class Run {
  #scratch = mkdtempSync("/var/tmp/blixard-ci-");
  #group = enterNewGroup();
  #notes;
  /** Undefined if costs are not measured. */
  #speed;
  steps = new Steps(this.#scratch);

  /** With `notes`, the result of a part on a clean tree is noted in `local-results.js`. */
  constructor(notes) {
    this.#notes = notes;
    if (notes && this.#group !== undefined) this.#speed = measureSpeed();
    const { env } = process;
    // The long runs get the fixed seed of `test/seeds.ts`, too.
    env.BLIXARD_SEED ??= "20261120";
    // The batch of simulated clusters has new seeds for every new tree, and the same ones for the same tree.
    env.BLIXARD_NEW_SEEDS ??= String(parseInt(git("rev-parse", "HEAD^{tree}")?.slice(0, 7) ?? "1", 16));
    env.BLIXARD_ROOTS ??= join(this.#scratch, "roots");
    env.BLIXARD_OTHER_ROOT ??= join(env.BLIXARD_ROOTS, "other/qemu");
    // A QEMU in such a root runs as another user.
    chmodSync(this.#scratch, 0o711);
  }

  /** Installs and builds. Returns whether that has worked. */
  async install() {
    await Promise.all([this.steps.run(".ci/install"), this.steps.run("node bin/setup.js")]);
    return this.steps.failed === 0;
  }

  /** Returns whether the set-up of the part has passed. */
  async runPart(part) {
    const failedBefore = this.steps.failed;
    const commit = cleanCommit();
    const changes = trackedChanges();
    const isSetUp = await this.#setUp(part);
    const costs = isSetUp ? await this.#runTests(part) : [];
    if (isSetUp) this.steps.check(`${part.name} has changed no tracked file`, trackedChanges() === changes);
    if (this.#notes) this.#note({ name: part.name, commit, hasPassed: this.steps.failed === failedBefore, costs });
    return isSetUp;
  }

  async #setUp({ setUp }) {
    for (const command of Object.keys(setUp)) if ((await this.steps.run(command)).failed > 0) return false;
    return true;
  }

  /** Returns the commands and files with their costs, if they are measured. */
  async #runTests({ name, commands, tests }) {
    const skips = join(this.#scratch, `skips-${name}.jsonl`);
    const variables = { BLIXARD_SKIP_LOG: skips };
    const costs = [];
    for (const command of Object.keys(commands)) {
      const { cost } = await this.#measure(command, { variables });
      if (cost !== undefined) costs.push([command, cost.busy + cost.idle]);
    }
    const expectedFiles = Object.keys(tests);
    if (expectedFiles.length > 0) {
      const command = `npx --no-install vitest run ${expectedFiles.join(" ")}`;
      const { cost, files } = await this.#measure(command, { title: `the tests of ${name}`, expectedFiles, variables });
      if (cost !== undefined) costs.push(...costsOfFiles(cost, files));
    }
    const title = `each skipped test of ${name} has a reason`;
    if (existsSync(skips)) await this.steps.run(`npx --no-install tsx test/skips/skip-log.ts ${skips}`, { title });
    rmSync(skips, { force: true });
    return costs;
  }

  async #measure(command, options) {
    const readMeter = this.#speed === undefined ? undefined : startMeter(this.#group, this.#speed);
    const { files } = await this.steps.run(command, options);
    return { files, cost: readMeter?.() };
  }

  #note(result) {
    const { name, commit, hasPassed, costs } = result;
    const isClean = commit !== undefined && commit === cleanCommit();
    if (isClean) noteResult(result);
    if (!hasPassed) return;
    if (!isClean) return console.log(`== ${name} has passed, but is not noted: the tree differs from its commit`);
    const remark = costs.length === 0 ? " Its costs stay, because no control group could be made to measure them." : "";
    console.log(`== ${name} has passed, and is noted for .ci/run --record.${remark}`);
  }

  cleanUp() {
    // The roots of Debian belong to root.
    const asRoot = process.getuid() !== 0 && existsSync(join(this.#scratch, "roots")) ? ["sudo", "-n"] : [];
    const [program, ...args] = [...asRoot, "rm", "-rf", "--one-file-system", this.#scratch];
    spawnSync(program, args, { stdio: "inherit" });
    if (this.#group !== undefined) removeGroup(this.#group);
  }
}
