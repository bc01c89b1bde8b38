/**
 * Measures the price of TLS between nodes and for clients: `npm run bench -- tls`. Two clusters of the first release
 * are upgraded, and one of them gets keys by `cluster secure`. Then both are driven in turn. All nodes are processes.
 * Equal clusters can differ by more than TLS costs, so this is repeated with new ones.
 */

import { join } from "node:path";
import { parseArgs } from "node:util";
import { formerBuild, level1Commit } from "../test/upgrade/former-build.ts";
import { temporaryDirectory } from "./children.ts";
import { type Cluster, blixard, logIn, startBlixard } from "./clusters.ts";
import { LoadGenerator } from "./measure.ts";
import { median } from "./medians.ts";
import { type PairResult, type Side, compare, stopSide } from "./paired.ts";

const { values } = parseArgs({
  options: {
    clients: { type: "string", default: "1,64" },
    clusters: { type: "string", default: "7" },
    pairs: { type: "string", default: "6" },
    seconds: { type: "string", default: "1" },
  },
});
const directory = temporaryDirectory();
process.env["XDG_CONFIG_HOME"] = directory;
const release = await formerBuild(level1Commit);
if (release.directory === undefined) throw new Error(release.missing);
const root = release.directory;

/** Starts a cluster of the first release, and upgrades it. */
async function startUpgraded(name: string): Promise<Cluster> {
  const home = join(directory, name);
  const former = await startBlixard(home, [], { root });
  await former.stop();
  const cluster = await startBlixard(home, [], { former });
  blixard(`127.0.0.1:${await cluster.leader()}`, "cluster", "upgrade", "--finish");
  return cluster;
}

async function startSide(name: string, tls: boolean): Promise<Side> {
  const cluster = await startUpgraded(name);
  if (tls) {
    const port = await cluster.leader();
    blixard(`127.0.0.1:${port}`, "cluster", "secure");
    logIn(port);
  }
  return { cluster, generator: await LoadGenerator.start(join(directory, `load-${name}.log`)), tls };
}

const counts = values.clients.split(",").map(Number);
const results = new Map<number, PairResult[]>(counts.map((clients) => [clients, []]));
process.stdout.write("clients  ratio  half of the pairs      ops/s      CPU s/1,000\n");
for (let round = 1; round <= Number(values.clusters); round++) {
  const secure = await startSide(`secure-${round}`, true);
  const plain = await startSide(`plain-${round}`, false);
  for (const [clients, measured] of results) {
    const result = await compare(secure, plain, {
      target: "blixard-stream",
      pairs: Number(values.pairs),
      warmUpSeconds: 0.3,
      clients,
      seconds: Number(values.seconds),
    });
    measured.push(result);
    const { ratio, lowerQuarter, upperQuarter, one, other } = result;
    const spread = `${lowerQuarter.toFixed(2)} to ${upperQuarter.toFixed(2)}`;
    const rates = [one, other].map(({ operationsPerSecond }) => operationsPerSecond.toFixed(0)).join(", ");
    const times = [one, other].map(({ cpuSecondsPer1000 }) => cpuSecondsPer1000.toFixed(3)).join(", ");
    process.stdout.write(
      `${String(clients).padStart(7)}  ${ratio.toFixed(2)}   ${spread} ${rates.padStart(14)} ${times.padStart(14)}\n`,
    );
  }
  for (const side of [secure, plain]) await stopSide(side);
}
for (const [clients, measured] of results) {
  const ratios = measured.map(({ ratio }) => ratio);
  const [all, lowest, highest] = [median(ratios), Math.min(...ratios), Math.max(...ratios)].map((one) =>
    one.toFixed(2),
  );
  process.stdout.write(
    `${clients} clients: ratio ${all} (${lowest} to ${highest}) of ${ratios.length} pairs of clusters\n`,
  );
}
process.exit(0);
