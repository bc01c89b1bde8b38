/** A Prometheus server that reads the metrics of daemons, with the alerts of blixard. */

import { spawn, spawnSync } from "node:child_process";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { freeAddress } from "./free-port.ts";
import { eventually } from "./eventually.ts";
import type { Json } from "./program.ts";

/** Returns why there is no Prometheus on this machine, or null. */
export function missingPrometheus(): string | null {
  return spawnSync("prometheus", ["--version"]).error === undefined ? null : "prometheus is not installed";
}

export interface Prometheus {
  /** Returns the labels and the present value of each series. */
  readonly query: (expression: string) => Promise<readonly { readonly metric: Json; readonly value: number }[]>;
  readonly get: (path: string) => Promise<Json>;
}

/**
 * Starts Prometheus on loopback with the configuration in `directory`, where it also keeps its data. It ends together
 * with the other processes that work there.
 */
export async function startPrometheus(directory: string, configuration: string): Promise<Prometheus> {
  const address = await freeAddress();
  const rules = join(import.meta.dirname, "../../../share/prometheus/blixard.rules.yml");
  appendFileSync(configuration, `global: { scrape_interval: 1s, evaluation_interval: 1s }\nrule_files: [${rules}]\n`);
  spawn(
    "prometheus",
    [
      `--config.file=${configuration}`,
      `--storage.tsdb.path=${join(directory, "data")}`,
      `--web.listen-address=${address}`,
      "--log.level=error",
    ],
    { cwd: directory, stdio: ["ignore", "ignore", "inherit"] },
  );
  const get = async (path: string): Promise<Json> => {
    const response = await fetch(`http://${address}/api/v1/${path}`);
    const { data } = (await response.json()) as Json;
    return data;
  };
  await eventually(() => get("status/runtimeinfo"), 60_000, "Prometheus answers");
  return {
    get,
    query: async (expression) => {
      const { result } = await get(`query?query=${encodeURIComponent(expression)}`);
      return result.map(({ metric, value }: Json) => ({ metric, value: Number(value[1]) }));
    },
  };
}
