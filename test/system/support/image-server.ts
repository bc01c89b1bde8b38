/** A web server with images and a proxy, both on loopback, and a catalogue that names this server. */

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createReadStream, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, connect, type Socket } from "node:net";
import { basename, join } from "node:path";
import { pipeline, Readable } from "node:stream";

/** The content of a file, or its path. */
type Content = Buffer | { readonly path: string };
type Handler = (request: IncomingMessage, response: ServerResponse) => void;

export interface RowOptions {
  readonly memory?: string;
  readonly disk?: string;
  readonly user?: string;
}

export class ImageServer {
  /** Every request, as `PATH` or `PATH RANGE`. */
  readonly requests: string[] = [];
  /** The next answers with a file end after so many bytes; `stall` keeps the connection open. */
  readonly breaks: { readonly afterBytes: number; readonly stall?: boolean }[] = [];
  /** Whether the server answers range requests. */
  hasRanges = true;
  readonly #directory: string;
  readonly #server: Server;
  readonly #certificate: string | undefined;
  readonly #paths = new Map<string, Handler>();
  readonly #rows: Record<string, object> = {};
  #version = 0;

  /** With `tls`, the server needs openssl. */
  static async start(directory: string, { tls = false } = {}): Promise<ImageServer> {
    const server = new ImageServer(directory, tls);
    await once(server.#server.listen(0, "127.0.0.1"), "listening");
    return server;
  }

  private constructor(directory: string, tls: boolean) {
    mkdirSync(directory, { recursive: true });
    this.#directory = directory;
    const answer: Handler = (request, response) => {
      const path = new URL(request.url ?? "", "http://127.0.0.1").pathname;
      this.requests.push([path, request.headers.range].filter(Boolean).join(" "));
      const handler = this.#paths.get(path) ?? (() => response.writeHead(404).end());
      handler(request, response);
    };
    this.#certificate = tls ? join(directory, "cert.pem") : undefined;
    this.#server = tls ? createTlsServer(selfSigned(directory), answer) : createServer(answer);
    writeFileSync(this.catalogueFile, "");
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get catalogueFile(): string {
    return join(this.#directory, "catalogue.yaml");
  }

  /** The variables with which a command uses the catalogue of this server, and trusts its certificate. */
  get environment(): Readonly<Record<string, string>> {
    const trust = this.#certificate === undefined ? {} : { NODE_EXTRA_CA_CERTS: this.#certificate };
    return { BLIXARD_IMAGE_CATALOGUE: this.catalogueFile, ...trust };
  }

  url(path: string): string {
    return `${this.#certificate === undefined ? "http" : "https"}://127.0.0.1:${this.port}${path}`;
  }

  /** Returns the URL at which `handler` answers. */
  handle(path: string, handler: Handler): string {
    this.#paths.set(path, handler);
    return this.url(path);
  }

  redirect(path: string, location: string): string {
    return this.handle(path, (_, response) => response.writeHead(302, { location }).end("moved"));
  }

  /** Serves a file, and returns its URL. */
  serve(path: string, content: Content | string): string {
    const etag = `"${(this.#version += 1)}"`;
    const file = typeof content === "string" ? Buffer.from(content) : content;
    return this.handle(path, (request, response) => this.#send(file, etag, request, response));
  }

  /** Serves a file with `SHA512SUMS` beside it, and returns its URL. */
  async publish(path: string, content: Content): Promise<string> {
    const hash = createHash("sha512");
    for await (const piece of streamOf(content, 0, sizeOf(content))) hash.update(piece as Buffer);
    this.serve(path.replace(/[^/]*$/, "SHA512SUMS"), `${hash.digest("hex")}  ${basename(path)}\n`);
    return this.serve(path, content);
  }

  /** Publishes an image as a row of the catalogue, such as `debian:13`. */
  async addRow(name: string, content: Content, options: RowOptions = {}): Promise<void> {
    const { memory = "512MiB", disk = "4GiB", user = "debian" } = options;
    const directory = `/${name.replace(":", "/")}`;
    const url = await this.publish(`${directory}/${name.replace(":", "-")}.img`, content);
    this.#rows[name] = { url, checksums: this.url(`${directory}/SHA512SUMS`), memory, disk, user };
    writeFileSync(this.catalogueFile, JSON.stringify(this.#rows, null, 2));
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  #send(content: Content, etag: string, { headers }: IncomingMessage, response: ServerResponse): void {
    const bytes = sizeOf(content);
    const isSame = (headers["if-range"] ?? etag) === etag;
    const start = this.hasRanges && isSame ? Number(/^bytes=(\d+)-$/.exec(headers.range ?? "")?.[1] ?? 0) : 0;
    if (start > 0 && start >= bytes) return void response.writeHead(416).end();
    const range = start === 0 ? {} : { "content-range": `bytes ${start}-${bytes - 1}/${bytes}` };
    response.writeHead(start === 0 ? 200 : 206, { etag, "content-length": bytes - start, ...range });
    const broken = start + (this.breaks[0]?.afterBytes ?? bytes) < bytes ? this.breaks.shift() : undefined;
    if (broken === undefined) return void pipeline(streamOf(content, start, bytes), response, () => {});
    const part = streamOf(content, start, start + broken.afterBytes);
    part.once("end", () => broken.stall || response.socket?.end()).pipe(response, { end: false });
  }
}

const sizeOf = (content: Content): number => ("path" in content ? statSync(content.path).size : content.length);

function streamOf(content: Content, start: number, end: number): Readable {
  if ("path" in content) return createReadStream(content.path, { start, end: end - 1 });
  return Readable.from([content.subarray(start, end)]);
}

function selfSigned(directory: string): { readonly key: Buffer; readonly cert: Buffer } {
  const key = join(directory, "key.pem");
  const cert = join(directory, "cert.pem");
  const words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=images".split(" ");
  const names = ["-addext", "subjectAltName=IP:127.0.0.1"];
  execFileSync("openssl", [...words, ...names, "-keyout", key, "-out", cert], { stdio: "ignore" });
  return { key: readFileSync(key), cert: readFileSync(cert) };
}

export interface TestProxy {
  readonly port: number;
  /** The target of each tunnel, with the credentials of the client. */
  readonly tunnels: readonly string[];
  close(): void;
}

/** Starts a proxy that connects every tunnel to `server`, whatever host the client names. */
export async function startProxy(server: ImageServer): Promise<TestProxy> {
  const tunnels: string[] = [];
  const proxy = createServer().on("connect", ({ url, headers }: IncomingMessage, client: Socket) => {
    const credentials = Buffer.from(headers["proxy-authorization"]?.slice("Basic ".length) ?? "", "base64");
    tunnels.push(`${url} ${credentials.toString()}`.trim());
    client.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(client, connect(server.port, "127.0.0.1"), client, () => {});
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  return { port: (proxy.address() as AddressInfo).port, tunnels, close: () => void proxy.close() };
}
