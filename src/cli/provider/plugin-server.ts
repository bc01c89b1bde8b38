/** The process of the provider: a gRPC server on a Unix socket, which only the program that started it may use. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { type handleUnaryCall, Server, ServerCredentials, type ServiceDefinition, status } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";

import { UserError } from "../../base/errors.ts";
import { createKeyPair } from "../../transport/tls/certificate.ts";
import { certifyHost } from "../../transport/tls/certificate-writer.ts";
import { Provider, type Request } from "./provider.ts";

/** A state may have keys with large values, and thousands of VMs. */
const mostMessageBytes = 256 * 1024 * 1024;
const parentCheckMs = 1_000;
/** The path of a socket has at most 107 bytes. */
const longestDirectory = 70;

/** Serves until the client ends the provider, or has ended. */
export async function servePlugin(): Promise<void> {
  const clientCertificate = process.env["PLUGIN_CLIENT_CERT"];
  if (!clientCertificate)
    throw new UserError("INVALID_ARGUMENT", "only OpenTofu or Terraform can start the provider, and only with TLS", {
      next: "Run `blixard provider install`, then `tofu init`. Do not set TF_DISABLE_PLUGIN_TLS.",
    });
  // Ignore Ctrl-C, which also reaches OpenTofu. It calls `StopProvider`, and still needs the pending answers.
  process.on("SIGINT", () => {});
  const server = new Server({ "grpc.max_receive_message_length": mostMessageBytes });
  addProvider(server);
  const ended = Promise.race([shutdownOf(server), endOfParent()]);
  const keys = createKeyPair();
  const certificate = certifyHost("localhost", keys, Date.now());
  const own = {
    private_key: Buffer.from(keys.privateKey.export({ type: "pkcs8", format: "pem" })),
    cert_chain: Buffer.from(certificate.toString()),
  };
  const parent = Buffer.byteLength(tmpdir()) > longestDirectory ? "/tmp" : tmpdir();
  const directory = mkdtempSync(join(parent, "blixard-provider-"));
  try {
    const socket = join(directory, "socket");
    const credentials = ServerCredentials.createSsl(Buffer.from(clientCertificate), [own], true);
    await promisify(server.bindAsync.bind(server))(`unix:${socket}`, credentials);
    // OpenTofu and Terraform do not accept base64 padding in the certificate.
    process.stdout.write(`1|6|unix|${socket}|grpc|${certificate.raw.toString("base64").replaceAll("=", "")}\n`);
    await ended;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function addProvider(server: Server): void {
  const definitions = loadSync(fileURLToPath(new URL("plugin.proto", import.meta.url)), { defaults: true });
  const service = definitions["tfplugin6.Provider"] as ServiceDefinition;
  const provider = new Provider();
  const handlers = Object.entries(service).map(([name, { originalName }]) => {
    const answer = async (request: Request): Promise<object> => provider[originalName as keyof Provider](request);
    const handle: handleUnaryCall<Request, object> = ({ request }, done) =>
      void answer(request).then(
        (response) => done(null, response),
        (error: unknown) => done({ code: status.INTERNAL, details: String(error) }),
      );
    return [name, handle];
  });
  server.addService(service, Object.fromEntries(handlers));
}

/** Resolves when the client has asked the process to end. It kills a provider that takes more than 2 s for that. */
function shutdownOf(server: Server): Promise<void> {
  return new Promise((resolve) => {
    const handle: handleUnaryCall<object, object> = (_, done) => {
      done(null, {});
      server.tryShutdown(() => resolve());
    };
    const path = "/plugin.GRPCController/Shutdown";
    server.register(
      path,
      handle,
      () => Buffer.alloc(0),
      () => ({}),
      "unary",
    );
  });
}

/** Resolves when the parent process has ended, because a killed OpenTofu cannot stop its providers. */
function endOfParent(): Promise<void> {
  const { ppid } = process;
  return new Promise((resolve) => setInterval(() => process.ppid === ppid || resolve(), parentCheckMs));
}
