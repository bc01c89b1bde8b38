/** Runs in namespaces of its own. Prints how a mail server is greeted under each host name, and from each address. */

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { SMTPServer } from "smtp-server";
import { deliver } from "../../../../src/monitoring/notify/delivery.ts";
import { testMessage } from "../../../../src/monitoring/notify/message.ts";
import type { Json } from "../../../system/support/program.ts";

const greetings: string[] = [];
const relay = new SMTPServer({
  disabledCommands: ["STARTTLS"],
  authOptional: true,
  disableReverseLookup: true,
  onMailFrom: (_: Json, session: Json, done: Json) => (greetings.push(session.hostNameAppearsAs), done()),
});
await once(relay.server.listen(0), "listening");
const { port } = relay.server.address() as AddressInfo;
for (const [name = "", host] of JSON.parse(process.argv[2] ?? "") as readonly string[][]) {
  execFileSync("hostname", [name]);
  const mail = { to: ["a@b.test"], from: "a@b.test", server: `smtp://${host}:${port}` };
  const { failure } = await deliver({ settings: { mail, everyMs: 1 }, message: testMessage("c", "n1", "1", 0) });
  if (failure !== null) greetings.push(failure);
}
process.stdout.write(JSON.stringify(greetings), () => process.exit(0));
