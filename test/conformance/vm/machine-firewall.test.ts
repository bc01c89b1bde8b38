/** The firewall of a machine, which is a network namespace that ends with each test. */

import { execFileSync } from "node:child_process";
import { describe, expect, test } from "vitest";

import { dropsBridged } from "../../../src/drivers/network/bridge-firewall.ts";
import { replyRules } from "../../../src/drivers/network/filter-rules.ts";
import { overlayObstacle } from "../../../src/drivers/network/overlay-support.ts";
import { toolPath } from "../../../src/drivers/network/tools.ts";
import { lonePlan } from "../../unit/drivers/network/plan.ts";

const reason = await overlayObstacle();
if (reason !== null) process.stdout.write(`no firewall is tested on this machine: ${reason}\n`);

/** Returns the output of a command on a machine with these rules. */
function withRules(rules: string, ...command: readonly string[]): string {
  const script = 'ip link set lo up; printf %s "$0" | nft -f -; exec "$@"';
  const options = { encoding: "utf8", env: { PATH: toolPath }, timeout: 60_000 } as const;
  return execFileSync("unshare", ["--net", "sh", "-ec", script, rules, ...command], options).trim();
}

describe.skipIf(reason !== null)("the firewall of a machine", () => {
  test("lets a UDP port on 0.0.0.0 answer from the address that was asked", () => {
    const asksSecondAddress = `
      const server = dgram.createSocket("udp4").on("message", (text, from) => server.send(text, from.port, from.address));
      const client = dgram.createSocket("udp4").on("message", (_, from) => process.stdout.write(from.address, process.exit));
      server.bind(7, () => client.bind(0, "127.0.0.1", () => client.send("x", 7, "127.0.0.2")));`;
    const port = { protocol: "udp", address: "0.0.0.0", port: 7, guestPort: 7, vm: "web", guestAddress: "" } as const;
    const rules = replyRules([{ ...lonePlan, ports: [port] }])!;
    expect(withRules("", process.execPath, "-e", asksSecondAddress)).toBe("127.0.0.1");
    expect(withRules(rules.script, process.execPath, "-e", asksSecondAddress)).toBe("127.0.0.2");
    expect(withRules(rules.script, "nft", "list chain ip blixard_replies in")).toContain(rules.mark);
  });

  test.each([
    ['policy drop; iifname "docker0" accept', true],
    ['policy drop; iifname "br0" oifname "br0" accept', false],
    ['policy drop; iifname "br*" accept', false],
    ["policy accept", false],
  ])("with `%s` blocks br0: %s", (chain, blocks) => {
    const rules = `table ip filter { chain FORWARD { type filter hook forward priority filter; ${chain}; }; }\n`;
    expect(dropsBridged(withRules(rules, "nft", "list table ip filter"), "br0")).toBe(blocks);
  });
});

test("a policy of the legacy iptables blocks a bridge until the advised rule is there", () => {
  const docker = "-P INPUT ACCEPT\n-P FORWARD DROP\n-A FORWARD -i docker0 -o docker0 -j ACCEPT\n";
  expect(dropsBridged(docker, "br0")).toBe(true);
  expect(dropsBridged(`${docker}-A FORWARD -i br0 -o br0 -j ACCEPT\n`, "br0")).toBe(false);
});
