/** The real `qemu-nbd` of a second copy, as a client sees it. */

import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { keyName } from "../../../../../src/vm/qemu/replicas/link-key.ts";
import { NbdProcess, program } from "../../../../../src/vm/qemu/replicas/nbd-process.ts";
import { skipWithout } from "../../../../optional-programs.ts";

async function receive(socket: Socket, bytes: number): Promise<void> {
  while (socket.read(bytes) === null) await once(socket, "readable");
}

/** The fixed newstyle handshake of NBD, up to the answer to NBD_OPT_STARTTLS. */
async function askForTls(socket: Socket): Promise<void> {
  await receive(socket, 18);
  socket.write(Buffer.from(`00000001${Buffer.from("IHAVEOPT").toString("hex")}0000000500000000`, "hex"));
  await receive(socket, 20);
}

test("the server chooses AES, although a QEMU offers ChaCha20 first", async (context) => {
  skipWithout(context, program);
  const directory = mkdtempSync(join(tmpdir(), "blixard-nbd-"));
  const server = new NbdProcess(directory);
  const path = join(directory, "disk.raw");
  onTestFinished(() => server.end().then(() => rmSync(directory, { recursive: true })));
  writeFileSync(path, Buffer.alloc(4096));
  const order = { link: "link", bytes: 4096, host: "127.0.0.1", ports: { first: 7200, last: 7299 } };
  const { port, key } = await server.start(order, path);
  const socket = connect(port, order.host);
  await askForTls(socket);
  const secure = connectTls({
    socket,
    ciphers: "TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256",
    pskCallback: () => ({ identity: keyName, psk: key }),
    checkServerIdentity: () => undefined,
  });
  await once(secure, "secureConnect");
  const protocol = secure.getProtocol();
  const cipher = secure.getCipher().standardName;
  secure.destroy();
  expect([protocol, cipher]).toEqual(["TLSv1.3", "TLS_AES_128_GCM_SHA256"]);
});
