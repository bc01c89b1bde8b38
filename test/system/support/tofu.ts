/**
 * A working directory of the real OpenTofu. It has only a mirror to install from, so it contacts nobody.
 * BLIXARD_TOFU names another program, such as `terraform`.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { expect } from "vitest";
import { missingProgram } from "../../optional-programs.ts";
import { blixard, type Json, type Outcome, succeeded } from "./program.ts";
import type { TestNode } from "./test-node.ts";

export const tofuProgram = process.env["BLIXARD_TOFU"] ?? "tofu";

/** Returns why the tests of the provider cannot run, or null. */
export function missingForTofu(): string | null {
  const reason = missingProgram(tofuProgram);
  if (reason !== null) process.stdout.write(`the provider is not used: ${reason}\n`);
  return reason;
}

export const requiredProviders = `terraform {
  required_providers {
    blixard = { source = "blixard.internal/blixard/blixard" }
  }
}`;

export interface TofuOutcome {
  readonly status: number | null;
  /** Both streams, with single blanks between all words, because OpenTofu wraps and aligns its lines. */
  readonly text: string;
}

/** A user with a home directory, in which the provider is installed. */
export class TofuUser {
  readonly home: string;
  readonly environment: Record<string, string>;

  constructor(directory: string, variables: Readonly<Record<string, string>> = {}) {
    this.home = mkdtempSync(join(directory, "home-"));
    const mirror = join(this.home, ".local/share/terraform/plugins");
    const configuration = join(this.home, "mirror.tfrc");
    mkdirSync(mirror, { recursive: true });
    writeFileSync(configuration, `provider_installation {\n  filesystem_mirror {\n    path = "${mirror}"\n  }\n}\n`);
    this.environment = {
      PATH: process.env["PATH"] ?? "",
      HOME: this.home,
      TMPDIR: this.home,
      BLIXARD_FIND_DAEMON: "no",
      ...variables,
      CHECKPOINT_DISABLE: "1",
      TF_CLI_CONFIG_FILE: configuration,
      TF_INPUT: "0",
      TF_CLI_ARGS: "-no-color",
    };
  }

  async blixard(...args: readonly string[]): Promise<Outcome> {
    return succeeded(await blixard(args, { directory: this.home, environment: this.environment }));
  }

  /** Creates the context `name`, whose first node is the one at `address`. */
  async login(node: TestNode, name: string, role: string, address = node.address): Promise<void> {
    const { token } = await node.json(["user", "add", name, "--role", role]);
    await this.blixard("login", address, "--token", token, "--context", name);
  }

  /** Returns a directory in which `init` has run. `settings` are those of the provider. */
  async project(settings = 'context = "prod"'): Promise<TofuProject> {
    const project = new TofuProject(this);
    project.connect(settings);
    await project.do("init");
    return project;
  }
}

export class TofuProject {
  readonly directory: string;
  readonly #environment: Readonly<Record<string, string>>;

  constructor({ home, environment }: TofuUser) {
    this.directory = mkdtempSync(join(home, "project-"));
    this.#environment = environment;
  }

  write(text: string, file = "main.tf"): void {
    writeFileSync(join(this.directory, file), text);
  }

  /** Writes the settings of the provider. */
  connect(settings: string): void {
    this.write(`${requiredProviders}\nprovider "blixard" {\n${settings}\n}\n`, "provider.tf");
  }

  /** Starts it in a process group of its own, as a shell does. */
  start(...args: readonly string[]): { readonly child: ChildProcess; readonly ended: Promise<TofuOutcome> } {
    const options = { cwd: this.directory, env: this.#environment, detached: true };
    const child = spawn(tofuProgram, args, { ...options, stdio: ["ignore", "pipe", "pipe"] });
    let output = "";
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", (it) => (output += it));
    const ended = once(child, "close").then(([status]) => ({ status, text: output.replaceAll(/\s+/g, " ") }));
    return { child, ended };
  }

  run(...args: readonly string[]): Promise<TofuOutcome> {
    return this.start(...args).ended;
  }

  /** Returns the output of a command that must succeed. */
  async do(...args: readonly string[]): Promise<string> {
    const { status, text } = await this.run(...args);
    if (status !== 0) throw new Error(`${tofuProgram} ${args.join(" ")} ended with ${status}\n${text}`);
    return text;
  }

  /** Returns the output of a command that must fail, and not because of a bug. */
  async refused(...args: readonly string[]): Promise<string> {
    const { status, text } = await this.run(...args);
    expect(status, text).toBe(1);
    expect(text).not.toMatch(/\bbug\b/);
    return text;
  }

  apply(...args: readonly string[]): Promise<string> {
    return this.do("apply", "-auto-approve", ...args);
  }

  async expectEmptyPlan(): Promise<void> {
    expect(await this.do("plan", "-detailed-exitcode")).toContain("No changes.");
  }

  /** The directories of the sockets of providers. One that does not end by itself is killed, and leaves its own. */
  get socketDirectories(): readonly string[] {
    return readdirSync(this.#environment["TMPDIR"]!).filter((name) => name.startsWith("blixard-provider-"));
  }

  /** The instances in the state file by their addresses, such as `blixard_vm.web` or `blixard_vm.many[3]`. */
  get state(): Readonly<Record<string, Json>> {
    const path = join(this.directory, "terraform.tfstate");
    const { resources = [] } = existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : {};
    const entries = resources.flatMap(({ mode, type, name, instances }: Json) =>
      instances.map(({ index_key: at, attributes, status }: Json) => [
        `${mode === "data" ? "data." : ""}${type}.${name}${at === undefined ? "" : `[${at}]`}`,
        { ...attributes, isTainted: status === "tainted" },
      ]),
    );
    return Object.fromEntries(entries);
  }
}

/**
 * Returns the address of a proxy on loopback for the daemon at `address`. It passes nothing on to its clients from the
 * moment that `isDone`; then it calls `fail`, and closes. So a request has had its effect, and its answer is lost.
 */
export async function loseAnswer(
  address: string,
  isDone: () => Promise<boolean>,
  fail: () => Promise<void>,
): Promise<string> {
  const sockets: Socket[] = [];
  let failing: Promise<void> | undefined;
  const server = createServer(async (client) => {
    const daemon = connect(Number(address.split(":")[1]), "127.0.0.1");
    for (const socket of [client, daemon]) sockets.push(socket.on("error", () => {}));
    client.pipe(daemon);
    try {
      for await (const data of daemon) {
        if (failing === undefined && (await isDone())) failing ??= fail().then(close);
        if (failing === undefined) client.write(data);
      }
    } catch {
      // The daemon was killed.
    }
    client.destroy();
  });
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
