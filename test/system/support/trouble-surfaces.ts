/** Reads what each surface of a real cluster says about one VM or one node. */

import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { ConsoleSite } from "./console-cluster.ts";
import type { Json } from "./program.ts";
import type { TestNode } from "./test-node.ts";

export type Subject = { readonly vm: string } | { readonly node: string };

const nameOf = (subject: Subject): string => ("vm" in subject ? subject.vm : subject.node);
const linesWith = (output: string, pattern: RegExp): string =>
  output
    .split("\n")
    .filter((line) => pattern.test(line))
    .join("\n")
    .replaceAll(/ +/g, " ");

export class Surfaces {
  readonly #site: ConsoleSite;
  /** Answers the commands. It neither leads nor runs most of the guests, so it must learn of their troubles. */
  readonly #asked: TestNode;
  readonly #notices: Json[] = [];
  readonly #webhook: Server;
  #token = "";

  constructor(site: ConsoleSite, asked: TestNode) {
    this.#site = site;
    this.#asked = asked;
    this.#webhook = createServer(async (request, response) => {
      this.#notices.push(...JSON.parse(await text(request)).notices);
      response.end();
    });
  }

  async open(): Promise<void> {
    const { any } = this.#site.cluster;
    await once(this.#webhook.listen(0, "127.0.0.1"), "listening");
    const url = `http://127.0.0.1:${(this.#webhook.address() as AddressInfo).port}/`;
    await any.json(["notify", "add", "ops", "--webhook", url, "--every", "1s"]);
    this.#token = (await any.json(["user", "token", this.#site.admin.name, "--api"])).token;
  }

  close(): void {
    this.#webhook.close().closeAllConnections();
  }

  async status(subject: Subject): Promise<string> {
    const { stdout } = await this.#asked.cli(["vm" in subject ? "vm" : "worker", "status", nameOf(subject)]);
    return linesWith(stdout, "vm" in subject ? /^(observed|trouble) / : /^(health|trouble) /);
  }

  async list(subject: Subject): Promise<string> {
    const [topic, column] = "vm" in subject ? ["vm", "state"] : ["worker", "health"];
    const { stdout } = await this.#asked.cli([topic, "list", "--columns", `name,${column}`]);
    return linesWith(stdout, new RegExp(`^${nameOf(subject)} `));
  }

  async health(subject: Subject): Promise<string> {
    const { warnings, peers } = JSON.parse((await this.#asked.cli(["cluster", "health", "--json"])).stdout);
    const failed = peers.filter(({ state }: Json) => state !== "formed").map((one: Json) => `${one.name} ${one.state}`);
    const name = nameOf(subject);
    const about = "vm" in subject ? `VM ${name}\\b` : `^${name} |^pool \\S+ of worker ${name} `;
    return linesWith([...warnings, ...failed].join("\n"), new RegExp(about));
  }

  /** Returns the colour and the words of its row. */
  async console(subject: Subject): Promise<string> {
    const page = await this.#page("vm" in subject ? "/vms" : "/workers");
    const { tone, word, reason } = (page.rows ?? page.workers).find(({ name }: Json) => name === nameOf(subject)).state;
    return `${tone} ${word} ${reason}`.trim();
  }

  /** Returns the kinds of its troubles in the list. */
  async api(subject: Subject): Promise<string> {
    const headers = { authorization: `Bearer ${this.#token}` };
    const answer = await this.#site.ask(`/api/v1/${"vm" in subject ? "vm" : "worker"}/list`, { as: null, headers });
    const { vms, workers } = JSON.parse(answer.text);
    const { troubles } = (vms ?? workers).find(({ name }: Json) => name === nameOf(subject));
    return troubles.map(({ kind }: Json) => kind).join(" ");
  }

  /** Returns the notices that have not been resolved. */
  notifications(subject: Subject): string {
    const latest = new Map(this.#notices.map((notice) => [notice.id, notice]));
    return [...latest.values()]
      .filter((notice) => notice.state === "firing" && notice.subject.split(" ").at(-1) === nameOf(subject))
      .map((notice) => notice.text)
      .join("\n");
  }

  /** Returns the content of a page of the console. */
  async #page(page: string): Promise<Json> {
    const response = await this.#site.send(`/live?${new URLSearchParams({ page })}`);
    try {
      for await (const line of createInterface(response)) if (line !== "") return JSON.parse(line).page;
      throw new Error(`${page} has no content`);
    } finally {
      response.on("error", () => undefined).destroy();
    }
  }
}
