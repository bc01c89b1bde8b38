/** One daemon that serves the HTTP API, with contexts for the users of teams. */

import { join } from "node:path";
import { afterAll, beforeAll, expect, vi } from "vitest";
import { readContext } from "../../../src/client/logins/context.ts";
import { type Connection, connectClient } from "../../../src/transport/client.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { type ConsoleSite, useConsole } from "./console-cluster.ts";
import type { Json } from "./program.ts";
import type { Run } from "./run.ts";
import type { TeamOutcome, TeamSite } from "./team-day.ts";

export class OneDaemonSite implements TeamSite {
  readonly waitMs = 200_000;
  readonly isReworded: boolean;
  readonly #run: Run;
  readonly #connections: Connection[] = [];
  #site: ConsoleSite | undefined;

  /** Starts the daemon before the tests of the calling suite. `reworded` makes a program with other texts. */
  constructor(run: Run, reworded?: () => string) {
    this.isReworded = reworded !== undefined;
    this.#run = run;
    const { start } = useConsole(run);
    beforeAll(async () => {
      vi.stubEnv("XDG_CONFIG_HOME", this.path("config"));
      this.#site = await start({
        flags: ["--worker-lease", "10m", "--failover-after", "12m"],
        ...(reworded && { program: reworded() }),
      });
    }, this.waitMs);
    afterAll(() => {
      for (const connection of this.#connections) connection.close();
      vi.unstubAllEnvs();
    });
  }

  get address(): string {
    return this.#site!.cluster.any.address;
  }

  path(name: string): string {
    return join(this.#run.directory, name);
  }

  /** Gives a command for its text. The user "" is the local admin. */
  async text(user: string, line: string): Promise<TeamOutcome> {
    const where = user === "" ? ["--addr", this.address] : ["--context", user];
    const { exit, stdout, stderr } = await blixard(...line.split(" "), ...where, "--timeout", `${this.waitMs}ms`);
    return { isOk: exit === 0, stdout, stderr };
  }

  as(user: string, line: string): Promise<TeamOutcome> {
    return this.text(user, `${line} --json`);
  }

  async json(user: string, line: string): Promise<Json> {
    const { isOk, stdout, stderr } = await this.as(user, line);
    expect(isOk, `${line}: ${stdout}${stderr}`).toBe(true);
    return JSON.parse(stdout);
  }

  admin(line: string): Promise<Json> {
    return this.json("", line);
  }

  async login(user: string, token: string): Promise<void> {
    await blixard("context", "remove", user);
    const { exit, stderr } = await blixard("login", this.address, "--token", token, "--context", user);
    expect(exit, stderr).toBe(0);
  }

  /** Adds a user with a context, and returns a connection of this user. */
  async addUser(user: string, project: string, role = "operator"): Promise<Connection> {
    await this.login(user, (await this.admin(`user add ${user} --role ${role} --project ${project}`)).token);
    const { security } = await readContext(user);
    const connection = connectClient(this.address, { timeoutMs: this.waitMs, security });
    this.#connections.push(connection);
    return connection;
  }

  api(token: string, path: string, body?: object) {
    const headers = { authorization: `Bearer ${token}` };
    return this.#site!.ask(`/api/v1/${path}`, { as: null, headers, ...(body && { body }) });
  }
}

/** The flags of a schedule of which no run is due during a test. */
export function neverDue(): string {
  return `--at ${new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16)} --zone UTC --local`;
}
