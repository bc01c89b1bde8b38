/** The real `qemu-nbd` of a replica, as a client sees it. */

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { keyName } from "../../../../../src/drivers/qemu/links/link-key.ts";
import { NbdProcess, program } from "../../../../../src/drivers/qemu/links/nbd-process.ts";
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

async function serve(host = "127.0.0.1", ports = { first: 7200, last: 7299 }) {
  const directory = mkdtempSync(join(tmpdir(), "blixard-nbd-"));
  const server = new NbdProcess(directory);
  const path = join(directory, "disk.raw");
  onTestFinished(() => server.end().then(() => rmSync(directory, { recursive: true })));
  writeFileSync(path, Buffer.alloc(4096));
  return { server, ...(await server.start({ link: "link", bytes: 4096, host, ports }, path)) };
}

/** Prints TCP_NODELAY of each TCP connection of a process. The system calls are pidfd_open and pidfd_getfd. */
const readNoDelay = String.raw`
  my $process = syscall(434, $ARGV[0] + 0, 0);
  for (grep { readlink =~ /^socket/ } glob "/proc/$ARGV[0]/fd/*") {
    open(my $socket, "+<&=", syscall(438, $process, (/(\d+)$/)[0] + 0, 0)) or die "pidfd_getfd: $!";
    my $peer = getpeername($socket) or next;
    print unpack("i", getsockopt($socket, IPPROTO_TCP, TCP_NODELAY)) ? "on" : "off" if sockaddr_family($peer) != AF_UNIX;
  }`;

test("the server sends each answer at once, so that overlapping writes wait for no delayed ACK", async (context) => {
  skipWithout(context, program, "perl");
  if (process.getuid?.() !== 0) context.skip("only root may inspect the sockets of another process");
  const { server, port } = await serve();
  const socket = connect(port, "127.0.0.1");
  onTestFinished(() => void socket.destroy());
  await receive(socket, 18);
  const perl = ["-MSocket=:all", "-e", readNoDelay, String(await server.pid())];
  expect(execFileSync("perl", perl, { encoding: "utf8" })).toBe("on");
});

test("a port that is taken, and an address that the worker lacks, are named", async (context) => {
  skipWithout(context, program);
  const { port } = await serve();
  await expect(serve("127.0.0.1", { first: port, last: port })).rejects.toThrow("are all in use");
  await expect(serve("192.0.2.1")).rejects.toThrow(/no server for a replica can listen: .*EADDRNOTAVAIL/);
});

test("the server chooses AES, although a QEMU offers ChaCha20 first", async (context) => {
  skipWithout(context, program);
  const { port, key } = await serve();
  const socket = connect(port, "127.0.0.1");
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
