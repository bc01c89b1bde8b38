/**
 * The process that a voter starts for the web console (`daemon/host/web-process.ts`). It loads its code and opens its
 * port, and then gives up the rights of root, before it accepts the first connection.
 */

import { lookup } from "node:dns/promises";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { createInterface } from "node:readline";
import { withAdvice } from "../../base/errors.ts";
// Import it now: after dropping root, this process may be unable to read the module when a download needs it.
import "../../client/importers/http-request.ts";
import type { WebAccount, WebOrders, WebStartOptions, WebReport } from "../../daemon/host/web-process.ts";
import { logUnexpectedErrors } from "../../base/os/expected-errors.ts";
import { surviveLostFiles } from "../../base/os/lost-files.ts";
import { printError } from "../../base/os/journal.ts";
import { ConsoleServer } from "./console-server.ts";

const input = createInterface(process.stdin).once("close", () => process.exit(0));
const lines = input[Symbol.asyncIterator]();
const next = async <T>(): Promise<T> => JSON.parse((await lines.next()).value as string) as T;
const report = (line: WebReport): void => void process.stdout.write(`${JSON.stringify(line)}\n`);

function become({ uid, gid }: WebAccount): void {
  process.setgroups?.([]);
  process.setgid?.(gid);
  process.setuid?.(uid);
  if (process.geteuid?.() !== uid) throw new Error(`the process cannot become the user with id ${uid}`);
}

async function start(startOptions: WebStartOptions, orders: WebOrders): Promise<ConsoleServer> {
  const { host, port, account } = startOptions;
  const web = new ConsoleServer(startOptions, orders);
  const { address } = await lookup(host);
  await once(web.server.listen(port, address), "listening").catch(({ code, message }: NodeJS.ErrnoException) => {
    const reason = code === "EADDRINUSE" ? "another program uses this port" : message;
    throw new Error(
      `it cannot listen on port ${port} of ${host}: ${reason}. Choose another port with \`blixard cluster web --port\``,
    );
  });
  if (account !== null) become(account);
  return web;
}

// Ctrl-C at the terminal of the daemon also reaches this process. The daemon ends it.
process.on("SIGINT", () => undefined);
logUnexpectedErrors(printError);
surviveLostFiles();
const web = await start(await next(), await next()).catch((error: unknown) => {
  report({ problem: withAdvice(error) });
  return process.exit(1);
});
report({ port: (web.server.address() as AddressInfo).port });
for (;;) web.follow(await next());
