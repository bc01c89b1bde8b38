/** The check of firewall rules: a guest reaches two ports of another one, and with a rule only one of them. */

import { ignore } from "../../base/os/expected-errors.ts";
import { sendSettings } from "../vms/vm-set.ts";
import type { ObservedGuest } from "./observed-guest.ts";
import { failed, type Finding, passed, skipped } from "./results.ts";
import type { ValidationRun } from "./validation-run.ts";

const openPort = 7081;
const closedPort = 7082;

/** Both guests must be in the private network of the run. `server` keeps its rule. */
export async function checkFirewall(
  { daemon }: ValidationRun,
  server: ObservedGuest,
  client: ObservedGuest,
): Promise<Finding> {
  const address = await server.until("the address of the guest", (vm) => vm.status?.addresses[0]);
  await server.run(`mkdir -p /tmp/www; httpd -p ${openPort} -h /tmp/www && httpd -p ${closedPort} -h /tmp/www`);
  const reaches = async (port: number, waits: string): Promise<boolean> => {
    const attempt = `nc -w $wait ${address} ${port} </dev/null >/dev/null 2>&1`;
    return (await client.run(`for wait in ${waits}; do ${attempt} && echo open && break; done; true`)) === "open";
  };
  if (!(await reaches(closedPort, "2 5 15"))) return skipped("the guests cannot reach each other without rules");

  const { name, ownerName } = await server.view();
  const rule = { name, settings: ["allow"], values: { allow: [`tcp:${openPort}`] } };
  // The status has the cause.
  await sendSettings(daemon, rule).catch(ignore("NOT_IN_FORCE"));
  const problem = await server.until("its worker to read the rule back", ({ status, troubles }) => {
    const [found] = status?.firewall ?? [];
    const hasFailed = troubles.some(({ kind }) => kind === "firewall-failed");
    return found?.problem === "" || hasFailed ? found?.problem : undefined;
  });
  const next = `See \`blixard worker status ${ownerName}\`, and the log of its daemon.`;
  if (problem !== "") return failed(`the rule is not in force: ${problem}`, next);
  // The open port comes last, so that it shows that the guests could reach each other meanwhile.
  if (await reaches(closedPort, "2")) return failed("a port that no rule allows can be reached", next);
  if (!(await reaches(openPort, "2 5 15"))) return failed("a port that a rule allows cannot be reached", next);
  return passed("a rule keeps one port of a guest open, and closes another");
}
