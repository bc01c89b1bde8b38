/**
 * Calls the provider in the order in which OpenTofu does, within the test process. A run of OpenTofu takes a second of
 * processor time, which is too much for hundreds of plans. The tests that use `../support/tofu.ts` run the real one.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { encode } from "@msgpack/msgpack";
import { expect, vi } from "vitest";
import { startDaemon } from "../../../src/daemon/daemon.ts";
import { Provider, type Request } from "../../../src/cli/provider/provider.ts";
import { isKnown, unpack, type Values } from "../../../src/cli/provider/values.ts";
import { blixard, type RunResult } from "../../unit/cli/captured.ts";
import type { Json } from "../support/program.ts";

const packed = (values: Values | null) => ({ msgpack: encode(values) });

export interface ShownPlan {
  readonly planned: Values;
  readonly replacing: readonly string[];
  /** The attributes that are "known after apply". */
  readonly unknown: readonly string[];
  readonly warnings: string;
}

/** The attributes that a configuration can set, by the types of the resources. */
export function settableAttributes(): Readonly<Record<string, readonly string[]>> {
  const { resources } = new Provider().getProviderSchema() as Json;
  const namesIn = ({ block }: Json): string[] =>
    block.attributes.flatMap(({ name, optional, required }: Json) => (optional || required ? [name] : []));
  return Object.fromEntries(Object.entries(resources).map(([type, schema]) => [type, namesIn(schema)]));
}

/** A cluster with so many workers, and a provider that is configured for it. */
export async function startProvider(workers = 1) {
  const root = mkdtempSync(join(tmpdir(), "blixard-plans-"));
  vi.stubEnv("XDG_CACHE_HOME", join(root, "cache"));
  const names = Array.from({ length: Math.max(workers, 1) }, (_, at) => `n${at + 1}`);
  const daemons = await Promise.all(
    names.map((name) => startDaemon({ name, listen: "127.0.0.1:0", dataDir: join(root, name), logLevel: "error" })),
  );
  const [seed = "", ...others] = daemons.map(({ address }) => address);
  const cli = async (line: string, address = seed): Promise<RunResult> => {
    const result = await blixard(...line.split(" "), "--addr", address);
    expect(result.exit, `${line}: ${result.stderr}`).toBe(0);
    return result;
  };
  await cli("cluster init");
  for (const [at, address] of others.entries()) {
    const { token } = JSON.parse((await cli(`cluster token ${names[at + 1]} --json`)).stdout);
    await cli(`cluster join ${seed} --token ${token}`, address);
  }
  for (const { address } of daemons.slice(0, workers))
    await cli("worker register --memory 8192 --cpus 64 --disk 4096 --label zone=a", address);
  const resource = await providerFor(seed);
  const stop = async (): Promise<void> => {
    await Promise.all(daemons.map((daemon) => daemon.stop()));
    for (const name of names) await blixard("node", "end-vms", "--data-dir", join(root, name), "--force");
    vi.unstubAllEnvs();
    rmSync(root, { recursive: true });
  };
  return { root, address: seed, cli, stop, resource };
}

/** Configures a provider for the daemon at `addr`. The result makes a resource of a type. */
export async function providerFor(addr: string): Promise<(type: string) => ManagedResource> {
  const provider = new Provider();
  await provider.configureProvider({ config: packed({ addr }) } as Request);
  return (type) => new ManagedResource(provider, type);
}

export type ProviderStage = Awaited<ReturnType<typeof startProvider>>;

/** One block `resource` with its state. Each error of the provider is thrown. */
export class ManagedResource {
  state: Values | null = null;
  /** Those of the latest apply. */
  warnings = "";
  readonly #provider: Provider;
  readonly #type: string;

  constructor(provider: Provider, type: string) {
    this.#provider = provider;
    this.#type = type;
  }

  async refresh(): Promise<Values | null> {
    if (this.state === null) return null;
    return (this.state = unpack((await this.#call("readResource", { state: packed(this.state) })).state));
  }

  /** Returns what an import of the object finds in the cluster. */
  async imported(id: string): Promise<Values | null> {
    const [{ state }] = (await this.#call("importResourceState", { id })).resources;
    return unpack((await this.#call("readResource", { state })).state);
  }

  /** `config` null plans the removal. */
  async plan(config: Values | null): Promise<ShownPlan> {
    if (config !== null) await this.#call("validateResourceConfig", { config: packed(config) });
    const plan = await this.#plan(await this.refresh(), config);
    if (plan.replacing.length === 0) return plan;
    return { ...(await this.#plan(null, config)), replacing: plan.replacing, warnings: plan.warnings };
  }

  /** Plans, and applies the plan. Returns the plan. */
  async apply(config: Values): Promise<ShownPlan> {
    const plan = await this.plan(config);
    if (plan.replacing.length > 0) await this.#apply(null);
    const { planned } = await this.#plan(this.state, config);
    const known = Object.entries(plan.planned).filter(([, value]) => isKnown(value));
    expect(planned, "the plan before the apply").toMatchObject(Object.fromEntries(known));
    if (JSON.stringify(planned) !== JSON.stringify(this.state)) await this.#apply(planned, config);
    return plan;
  }

  async destroy(): Promise<void> {
    await this.plan(null);
    await this.#apply(null);
  }

  async #plan(prior: Values | null, config: Values | null): Promise<ShownPlan> {
    const request = { prior: packed(prior), next: packed(config), config: packed(config) };
    const { state, replacing = [], warnings } = await this.#call("planResourceChange", request);
    const planned = unpack(state) ?? {};
    const unknown = Object.keys(planned).filter((name) => !isKnown(planned[name]));
    return { planned, unknown, warnings, replacing: replacing.map(({ steps }: Json) => steps[0].attribute) };
  }

  async #apply(planned: Values | null, config: Values | null = null): Promise<void> {
    const request = { prior: packed(this.state), next: packed(planned), config: packed(config) };
    const answer = await this.#call("applyResourceChange", request);
    this.state = unpack(answer.state);
    this.warnings = answer.warnings;
  }

  async #call(method: keyof Provider, fields: Partial<Request>): Promise<Json> {
    const answer: Json = await this.#provider[method]({ type: this.#type, ...fields } as Request);
    const texts = (severity: number): string =>
      answer.diagnostics
        .flatMap((one: Json) => (one.severity === severity ? [`${one.summary}. ${one.detail}`] : []))
        .join("\n");
    if (texts(1) !== "") throw new Error(`${method}: ${texts(1)}`);
    return { ...answer, warnings: texts(2) };
  }
}
