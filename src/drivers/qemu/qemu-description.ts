/** Finds out what the QEMU of this machine can run, and what a running one runs. */

import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";

import { UserError } from "../../base/errors.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { hangMs } from "../../base/time-limits.ts";
import type {
  Accelerator,
  GuestMachine,
  PcPackage,
  WorkerQemu,
} from "../../core/state-machine/model/vms/qemu-record.ts";
import { suitsProcessor } from "../../core/state-machine/model/vms/processor-maker.ts";
import type { RunDir } from "../driver.ts";
import { firmwareFiles } from "../disks/volumes/uefi-variables.ts";
import { acceleratorOf } from "./accelerator.ts";
import { rankModels } from "./model-rank.ts";
import { extrasIn } from "./pc-arguments.ts";
import { genericModel, modelOf } from "./processor-model.ts";
import { uefiFirmware } from "./qemu-arguments.ts";
import { offersOutOfBand } from "./qmp-client.ts";
import { quorumTrial } from "./links/link-nodes.ts";
import type { Qmp } from "./qmp-commands.ts";
import { findSwtpm } from "./tpm.ts";

/** Runs a QMP command, and returns its result. */
type Query = (command: string, args?: object) => Promise<unknown>;

type Answer = { readonly return?: unknown; readonly error?: { readonly desc: string } };

interface MachineDefinition {
  readonly name: string;
  readonly deprecated?: boolean;
}

interface ModelDefinition {
  readonly name: string;
  readonly deprecated?: boolean;
  readonly "unavailable-features"?: readonly string[];
}

/** Asks a QEMU without a machine. Throws `UserError DRIVER_UNAVAILABLE` if it does not answer. */
export async function describeQemu(program: string, accelerator: Accelerator): Promise<WorkerQemu> {
  const cpuinfo = await readFile("/proc/cpuinfo", "utf8").catch(fallBack("", "absent"));
  const argv = ["-M", "none", "-accel", accelerator, "-nodefaults", "-no-user-config", "-display", "none"];
  const qemu = spawn(program, [...argv, "-qmp", "stdio"], { timeout: hangMs, killSignal: "SIGKILL" });
  let errors = "";
  qemu.on("error", ({ message }) => (errors += message));
  qemu.stderr.on("data", (text: Buffer) => (errors += text.toString()));
  qemu.stdin.on("error", () => undefined); // its output ends, too
  const lines = createInterface({ input: qemu.stdout })[Symbol.asyncIterator]();
  let hasOutOfBand = false;
  const unanswered = (command: string, why: string): UserError =>
    new UserError("DRIVER_UNAVAILABLE", `${program} did not answer ${command}: ${why.trim() || "it ended"}`);
  const ask = async (command: string, args: object = {}): Promise<Answer> => {
    qemu.stdin.write(`${JSON.stringify({ execute: command, arguments: args })}\n`);
    for (let line = await lines.next(); line.done !== true; line = await lines.next()) {
      const message = JSON.parse(line.value) as Answer;
      if ("return" in message || "error" in message) return message;
      hasOutOfBand ||= offersOutOfBand(message);
    }
    throw unanswered(command, errors);
  };
  const query: Query = async (command, args) => {
    const answer = await ask(command, args);
    if (answer.error !== undefined) throw unanswered(command, errors + answer.error.desc);
    return answer.return;
  };
  try {
    await query("qmp_capabilities");
    const hasQuorum = (await ask("blockdev-add", quorumTrial)).error === undefined;
    const lacksForReplicas = [...(hasQuorum ? [] : ["quorum" as const]), ...(hasOutOfBand ? [] : ["oob" as const])];
    const description = await readDescription(query, accelerator, cpuinfo);
    return lacksForReplicas.length === 0 ? description : { ...description, lacksForReplicas };
  } finally {
    qemu.kill("SIGKILL");
  }
}

async function readDescription(query: Query, accelerator: Accelerator, cpuinfo: string): Promise<WorkerQemu> {
  const all = (await query("query-machines")) as readonly MachineDefinition[];
  const machines = all.filter(({ name }) => /^(microvm|pc-q35-)/.test(name));
  const deprecatedMachines = machines.filter(({ deprecated }) => deprecated === true).map(({ name }) => name);
  const features = await featuresOf(query, accelerator === "kvm" ? "host" : "max");
  const lacks = lackingPackages();
  const field = (name: string): string => {
    const value = new RegExp(`^${name}\\s*:(.*)$`, "m").exec(cpuinfo)?.[1] ?? "";
    return (
      value
        .replaceAll(/[^!-~]+/g, " ")
        .trim()
        .slice(0, 128) || "unknown"
    );
  };
  const vendor = field("vendor_id");
  const models = await usableModels(query, features);
  const suits = (model: string): boolean => suitsProcessor(model, { accelerator, vendor });
  return {
    version: versionOf(await query("query-version")),
    accelerator,
    machines: machines.map(({ name }) => name),
    uefiBytes: await uefiBytes(),
    vendor,
    processor: field("model name"),
    // The models of other makers stay in the list, so that a guest that runs with one can still migrate here.
    models: [...models.filter(suits), ...models.filter((model) => !suits(model))],
    features,
    ...(lacks.length === 0 ? {} : { lacks }),
    ...(deprecatedMachines.length === 0 ? {} : { deprecatedMachines }),
  };
}

/** Returns the models with 64 bits that run here. Only names with a version mean the same in every release of QEMU. */
async function usableModels(query: Query, offered: readonly string[]): Promise<readonly string[]> {
  const usable = new Map<string, readonly string[]>();
  for (const model of (await query("query-cpu-definitions")) as readonly ModelDefinition[]) {
    if (!/-v\d+$/.test(model.name) || model.deprecated === true || model["unavailable-features"]?.length !== 0)
      continue;
    // The features for nested guests are many, and of no use without `vmx`, which no model has.
    const features = (await featuresOf(query, model.name)).filter((feature) => !feature.startsWith("vmx-"));
    if (features.includes("lm")) usable.set(model.name, features);
  }
  const base = usable.get(genericModel.base);
  if (base !== undefined && genericModel.features.every((feature) => offered.includes(feature)))
    usable.set(genericModel.name, [...base, ...genericModel.features]);
  return rankModels(usable);
}

async function featuresOf(query: Query, name: string): Promise<readonly string[]> {
  const { model } = (await query("query-cpu-model-expansion", { type: "static", model: { name } })) as {
    readonly model: { readonly props: Readonly<Record<string, unknown>> };
  };
  return Object.keys(model.props).filter((feature) => model.props[feature] === true);
}

export function lackingPackages(): readonly PcPackage[] {
  const hasFirmware = Object.values(firmwareFiles).every((files) => Object.values(files).every((it) => existsSync(it)));
  return [...(hasFirmware ? [] : ["ovmf" as const]), ...(findSwtpm() === undefined ? ["swtpm" as const] : [])];
}

async function uefiBytes(): Promise<number> {
  return (await stat(uefiFirmware).catch(fallBack(null, "absent")))?.size ?? 0;
}

function versionOf(answer: unknown): string {
  const { major, minor, micro } = (answer as { readonly qemu: Readonly<Record<string, number>> }).qemu;
  return `${major}.${minor}.${micro}`;
}

/** Asks the process itself: an earlier release may have started it, or QEMU may have been upgraded since. */
export async function describeProcess(dir: RunDir, qmp: Qmp): Promise<GuestMachine> {
  const version = versionOf(await qmp.must("query-version"));
  const accelerator = await acceleratorOf(qmp);
  const pid = Number(await readFile(join(dir.path, "pid"), "utf8"));
  const argv = (await readFile(`/proc/${pid}/cmdline`, "utf8")).split("\0");
  const valueOf = (option: string): string => argv[argv.indexOf(option) + 1] ?? "";
  const extras = extrasIn(argv);
  const [machine = ""] = valueOf("-M").split(",");
  return {
    version,
    accelerator,
    machine,
    model: modelOf(valueOf("-cpu")),
    uefiBytes: argv.includes("-bios") ? await uefiBytes() : 0,
    ...(extras.length === 0 ? {} : { extras }),
  };
}
