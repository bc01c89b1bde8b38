/** Runs parts of CI, and records those that pass. */

import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdtempSync } from "node:fs";
import { join } from "node:path";
import { enterNewGroup, removeGroup } from "./control-group.js";
import { costsOfFiles, measureSpeed, startMeter } from "./costs.js";
import { writeCosts } from "./parts.js";
import { cleanCommit, git, trackedChanges, writePass } from "./passes.js";
import { Steps } from "./steps.js";

export class Run {
  #scratch = mkdtempSync("/var/tmp/blixard-ci-");
  #group = enterNewGroup();
  #records;
  /** Undefined if costs are not measured. */
  #speed;
  steps = new Steps(this.#scratch);

  /** With `records`, a part that passes on a clean tree is recorded. */
  constructor(records) {
    this.#records = records;
    if (records && this.#group !== undefined) this.#speed = measureSpeed();
    const { env } = process;
    // Tests that draw lots print their seed; here it is always the same.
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
    for (const command of Object.keys(part.setUp)) if ((await this.steps.run(command)).failed > 0) return false;
    const costs = await this.#runTests(part);
    this.steps.check(`${part.name} has changed no tracked file`, trackedChanges() === changes);
    if (this.#records && this.steps.failed === failedBefore) this.#record(part, commit, costs);
    return true;
  }

  /** Returns the costs by command and file, if they are measured. */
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
    return new Map(costs);
  }

  async #measure(command, options) {
    const readMeter = this.#speed === undefined ? undefined : startMeter(this.#group, this.#speed);
    const { files } = await this.steps.run(command, options);
    return { files, cost: readMeter?.() };
  }

  #record({ name }, commit, costs) {
    if (commit === undefined || commit !== cleanCommit())
      return console.log(`== ${name} has passed, but is not recorded: the tree differs from its commit`);
    writePass(name, commit);
    writeCosts(name, costs);
    const note = costs.size === 0 ? " Its costs stay, because no control group could be made to measure them." : "";
    console.log(`== ${name} has passed. Commit .ci/passed and test/parts.json.${note}`);
  }

  cleanUp() {
    // The roots of Debian belong to root.
    const asRoot = process.getuid() !== 0 && existsSync(join(this.#scratch, "roots")) ? ["sudo", "-n"] : [];
    const [program, ...args] = [...asRoot, "rm", "-rf", "--one-file-system", this.#scratch];
    spawnSync(program, args, { stdio: "inherit" });
    if (this.#group !== undefined) removeGroup(this.#group);
  }
}
