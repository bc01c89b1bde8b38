/** `cluster validate --report`: one archive for a bug report. It asks for no VM, no KV key and no credential. */

import { execFile } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { UserError } from "../../base/errors.ts";
import { hidden } from "../../core/state-machine/model/access/hidden-secret.ts";
import { shareableText } from "../../core/state-machine/model/access/shareable-text.ts";
import { clusterHealth } from "../work/cluster/cluster-health.ts";
import { surveyCluster } from "../../client/cluster/cluster-wait.ts";
import { type ReachedNode, surveyNodes } from "../../client/cluster/node-survey.ts";
import { troubledWorkloads } from "../../client/monitoring/trouble-warnings.ts";
import { healthWarnings } from "../../client/monitoring/health-warnings.ts";
import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { attempt } from "../../client/validation/validation-run.ts";
import { downloadExport } from "./audit-download.ts";

export const reportContents =
  "It contains the results, the health of the cluster, redacted traces, and the versions, settings and recent logs of the nodes. It names nodes, VMs, users, addresses and paths. It has no key, token, password, user data or KV value.";

const fileList = `results.json               the results of the validation
health.json                the output of \`blixard cluster health\`
traces.jsonl.gz            the recent traces and events, with pseudonyms; see \`blixard trace check-export\`
nodes/NAME/versions.json   the versions of blixard and of its drivers
nodes/NAME/settings.json   the settings of the daemon, without its reboot command
nodes/NAME/log.jsonl       its last 1,000 log lines since its start, without commands and the output of guests`;

const folder = "blixard-report";

interface ReportOptions {
  readonly daemon: DaemonSession;
  readonly results: object;
  readonly fromMs: number;
  /** A temporary directory, which the caller deletes. */
  readonly scratch: string;
  readonly signal: AbortSignal;
  /** The names of the members of which the results say already that they do not answer. */
  readonly silent: readonly string[];
}

/** Writes what can be read, also without a quorum. Returns a sentence for each missing part. */
export async function writeReport(path: string, options: ReportOptions): Promise<readonly string[]> {
  const { daemon, results, fromMs, scratch, signal, silent } = options;
  const names: string[] = [];
  const missing: string[] = [];
  const pathOf = (name: string): string => {
    names.push(join(folder, name));
    mkdirSync(dirname(join(scratch, folder, name)), { recursive: true });
    return join(scratch, folder, name);
  };
  const collect = async (part: string, work: () => Promise<unknown>): Promise<void> => {
    signal.throwIfAborted();
    const error = await attempt(work());
    if (!(error instanceof UserError)) return;
    const isKnown = silent.some((name) => part === `node ${name}`);
    missing.push(`The report lacks ${part}${isKnown ? "." : `: ${shareableText(error.message)}`}`);
  };
  writeFileSync(pathOf("results.json"), jsonOf(results));
  await collect("the health", async () => writeFileSync(pathOf("health.json"), jsonOf(await healthOf(daemon))));
  await collect("the nodes", async () => {
    for (const node of await daemon.read(surveyNodes))
      await collect(`node ${node.name}`, async () => {
        for (const [name, text] of Object.entries(await filesOf(daemon, node)))
          writeFileSync(pathOf(`nodes/${encodeURIComponent(node.name)}/${name}`), text);
      });
  });
  const period = { fromMs, toMs: 0, redact: true, group: "" };
  // An export of a recent period lacks the earlier lines. Only its reader needs to know that.
  const gaps: string[] = [];
  const noteGap = (text: string): void => void gaps.push(`About the traces: ${shareableText(text)}`);
  await collect("the traces", () => downloadExport(daemon, period, pathOf("traces.jsonl.gz"), signal, noteGap));
  const readme = [`This is a report of \`blixard cluster validate\`. ${reportContents}`, fileList, ...missing, ...gaps];
  writeFileSync(pathOf("README.txt"), `${readme.join("\n\n")}\n`);
  const files = names.filter((name) => existsSync(join(scratch, name))).sort();
  // `tar` keeps the mode of this file, which only its owner can read.
  writeFileSync(path, "", { flag: "wx", mode: 0o600 });
  const anonymous = ["--owner=0", "--group=0", "--numeric-owner", "--mode=600"];
  await promisify(execFile)("tar", ["-czf", resolve(path), ...anonymous, "-C", scratch, "--", ...files], { signal });
  return missing;
}

function jsonOf(value: unknown): string {
  return `${JSON.stringify(value, (_, field: unknown) => (typeof field === "string" ? shareableText(field) : field), 2)}\n`;
}

async function healthOf(daemon: DaemonSession): Promise<unknown> {
  const survey = await daemon.read((client, options) => surveyCluster(client, options, { withCopies: true }));
  const warnings = await healthWarnings(daemon, survey, null, await troubledWorkloads(daemon));
  // Hide the warnings of these topics: they can quote the output of a command, or the answer of another server.
  const quoting = ["maintenance", "notifications"];
  const texts = warnings.map(({ topic, text }) => (quoting.includes(topic) ? `${topic}: ${hidden}` : text));
  return clusterHealth(survey, texts).answer.json;
}

async function filesOf(
  daemon: DaemonSession,
  { id: nodeId, status, failure }: ReachedNode,
): Promise<Record<string, string>> {
  if (status === null) throw new UserError("UNREACHABLE", failure ?? "it does not answer");
  const { version, commit, program, drivers } = status;
  const { log, settings } = await daemon.read((client, options) =>
    client.cluster.probeNode({ nodeId, withLog: true }, options),
  );
  return {
    "versions.json": jsonOf({ nodeId, version, commit, program, drivers }),
    // A command for a management controller may contain its password.
    "settings.json": jsonOf(settings.filter(({ name }) => name !== "reboot-command")),
    "log.jsonl": log.map((line) => `${line}\n`).join(""),
  };
}
