// A proxy that leads every tunnel to a server of its own, which refuses each request and prints its path.
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";

const [port, key, cert] = process.argv.slice(2);
const server = createTlsServer({ key: readFileSync(key), cert: readFileSync(cert) }, (request, response) => {
  process.stdout.write(`${request.url}\n`);
  response.writeHead(403).end();
});
const proxy = createServer().on("connect", (_request, socket) => {
  socket.on("error", () => {}).write("HTTP/1.1 200 OK\r\n\r\n");
  server.emit("connection", socket);
});
proxy.listen(Number(port), "127.0.0.1", () => process.stdout.write("listening\n"));
