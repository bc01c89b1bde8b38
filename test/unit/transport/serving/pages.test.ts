/** Pages for clients of HTTP/1.1, at the port of a daemon and at one of their own. */

import { connect } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { type Caller, stranger } from "../../../../src/transport/access/caller.ts";
import { type Page, servePages } from "../../../../src/transport/serving/pages.ts";
import { createServer } from "../../../../src/transport/server.ts";
import { handlersOf } from "../loopback.ts";

const pages: readonly Page[] = [
  { path: "/metrics", may: ["viewer"], answer: (query) => ({ status: 200, text: `a 1 ${query}\n`, type: "text/x" }) },
  { path: "/livez", may: ["stranger"], answer: () => Promise.resolve({ status: 503, text: "the disk hangs\n" }) },
  { path: "/broken", may: ["stranger"], answer: () => Promise.reject(new Error("secret")) },
];

async function serveTo(caller: Caller): Promise<{ readonly address: string; readonly reports: unknown[] }> {
  const reports: unknown[] = [];
  const server = await createServer({
    node: "n1",
    security: { kind: "insecure", identify: () => caller },
    handlers: handlersOf({}),
    pages,
    report: (_method, error) => void reports.push(error),
  });
  onTestFinished(() => server.close(0));
  return { address: await server.bind("127.0.0.1:0"), reports };
}

async function read(address: string, path: string, method = "GET") {
  const response = await fetch(`http://${address}${path}`, { method });
  return { status: response.status, type: response.headers.get("content-type"), text: await response.text() };
}

test("a page answers callers with its role, and others learn why not", async () => {
  const viewer = await serveTo({ kind: "user", name: "prometheus", role: "viewer", number: 1 });
  expect(await read(viewer.address, "/metrics?name=a")).toEqual({ status: 200, type: "text/x", text: "a 1 name=a\n" });
  expect(await read(viewer.address, "/metrics", "HEAD")).toEqual({ status: 200, type: "text/x", text: "" });
  const unknown = await serveTo(stranger);
  expect(await read(unknown.address, "/metrics")).toMatchObject({
    status: 401,
    text: expect.stringMatching(/n1 does not know you\n.*blixard login/),
  });
  expect(await read(unknown.address, "/livez")).toMatchObject({ status: 503, text: "the disk hangs\n" });
  const node = await serveTo({ kind: "node", id: "x" });
  expect(await read(node.address, "/metrics")).toMatchObject({
    status: 403,
    text: "x is a node; metrics needs viewer\n",
  });
});

test("an error in a page is reported, and not shown to the client", async () => {
  const { address, reports } = await serveTo(stranger);
  expect(await read(address, "/broken")).toMatchObject({ status: 500, text: expect.not.stringContaining("secret") });
  expect(reports).toMatchObject([{ message: "secret" }]);
});

test("a port of its own serves the pages, also to a slow client, and refuses what is not a page", async () => {
  const server = await servePages("127.0.0.1:0", pages, () => {});
  onTestFinished(server.close);
  expect(await read(server.address, "/metrics")).toMatchObject({ status: 200 });
  expect(await read(server.address, "/metrics", "POST")).toMatchObject({ status: 505 });
  const text = await new Promise<string>((resolve) => {
    let received = "";
    const socket = connect(Number(server.address.split(":")[1]), "127.0.0.1", () =>
      socket.write("G", () => setImmediate(() => socket.write("ET /livez HTTP/1.0\r\n\r\n"))),
    );
    socket.on("data", (piece) => (received += piece.toString())).on("end", () => resolve(received));
  });
  expect(text).toMatch(/^HTTP\/1.1 503 Service Unavailable\r\n[^]*\r\n\r\nthe disk hangs\n$/);
  await expect(servePages(server.address, pages, () => {})).rejects.toMatchObject({ code: "PORT_IN_USE" });
});
