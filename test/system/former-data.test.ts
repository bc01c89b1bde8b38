/** The current program must open the data of the first release, and the first release must still open it afterwards. */

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { formerBuild } from "../upgrade/former-build.ts";
import { type Cluster, patientLeases } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import { kernelOf } from "./kernel-file.ts";
import { type Json, blixard, succeeded } from "./program.ts";
import { useRun } from "./run.ts";
import { WriteStream } from "./write-stream.ts";

const run = useRun();
const { directory: former = "", missing } = await formerBuild();

// Images are left out, because each program makes its own built-in image.
const lists = [
  "kv ls /",
  "vm list",
  "service list",
  "task list",
  "worker list",
  "image list --filter origin=imported",
  "cluster members",
];

/** Values that change continuously, and `start`, which the first release does not show. */
const omitted = ["freshness", "health", "silentMs", "heardMs", "matchIndex", "start"];

/** Returns all records without the omitted values. */
async function records({ any }: Cluster): Promise<readonly Json[]> {
  const answers = await Promise.all(lists.map((list) => any.json([...list.split(" "), "--consistent"])));
  return answers.map((answer) =>
    JSON.parse(JSON.stringify(answer, (key, value: Json) => (omitted.includes(key) ? undefined : value))),
  );
}

test.skipIf(missing !== undefined)(
  `a data directory and a backup of the first release open, and the directory opens there again${missing === undefined ? "" : `: skipped, ${missing}`}`,
  async () => {
    const cluster = await run.cluster(1, { ...patientLeases, program: former });
    const node = cluster.any;
    await cluster.work("--cpus", "4", "--memory", "1024", "--disk", "1024");
    const kernel = join(run.directory, "kernel");
    writeFileSync(kernel, kernelOf(Buffer.alloc(1_000)));
    await Promise.all([
      node.json(["vm", "create", "db", "--driver", "process", "--disk", "8", "--label", "app=db", "--wait"]),
      node.json(["vm", "create", "idle", "--driver", "process", "--no-start"]),
      node.cli(["service", "start", "api", "--wait", "--", "sleep", "100000"]).then(succeeded),
      node.cli(["task", "submit", "--name", "done", "--wait", "--", "echo", "said"]).then(succeeded),
      node.json(["image", "import", kernel, join(former, "package.json"), "--name", "made"]),
    ]);
    const stream = new WriteStream("kept", cluster.nodes);
    await stream.more(500);
    await stream.stop();
    const backup = join(run.directory, "backup");
    succeeded(
      await blixard(["cluster", "backup", backup], { program: former, environment: { BLIXARD_ADDR: node.address } }),
    );
    let before = await records(cluster);

    // The second start of each program opens data that the other one has written.
    for (const [at, program] of [undefined, former, undefined, former].entries()) {
      await (program === undefined ? node.kill9() : node.stop());
      node.launchOptions = program === undefined ? patientLeases : { ...patientLeases, program };
      await node.start();
      // Process ids are reported as soon as the daemon has adopted the processes.
      const isAsBefore = async () => {
        expect(await records(cluster)).toEqual(before);
        return true;
      };
      await eventually(isAsBefore, 90_000, "all records are as before");
      await stream.check(node);
      if (at > 0) continue;
      // The first release must also adopt processes that the current program has started.
      await node.json(["vm", "create", "later", "--driver", "process", "--wait"]);
      await node.cli(["service", "start", "later", "--wait", "--", "sleep", "200000"]).then(succeeded);
      before = await records(cluster);
    }

    const restored = await (await run.cluster(0)).make("restored");
    const into = ["--data-dir", restored.dataDir, "--id", restored.name, "--address", restored.address];
    succeeded(await run.cli(["cluster", "restore", backup, ...into]));
    await restored.start();
    await stream.check(restored);
    expect((await restored.json(["vm", "list", "--consistent"])).vms.map(({ name }: Json) => name)).toEqual([
      "db",
      "idle",
    ]);

    await node.stop();
    const traces = join(run.directory, "decompressed");
    // The first release cannot read compressed files. Users who return to it must decompress them.
    execFileSync("sh", [
      "-c",
      'cp -r "$1" "$2" && find "$2" -name "*.gz" -exec gunzip -f {} +',
      "sh",
      node.traces,
      traces,
    ]);
    succeeded(await blixard(["verify", traces], { program: former, directory: run.directory }));
  },
);
