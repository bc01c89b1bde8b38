/** A real microVM under QEMU, with all parts of the system (rows V1, V2, V4, P5). */

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { basename } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, expect, test } from "vitest";
import { findGuestParts } from "../../../src/drivers/qemu/guests/guest-image.ts";
import { type Cluster, patientLeases } from "../support/cluster.ts";
import { eventually, within } from "../support/eventually.ts";
import { guestsIn } from "../support/evidence.ts";
import { freeAddress } from "../support/free-port.ts";
import { isAlive } from "../support/own-processes.ts";
import { type Json, expectRefusal, programFile, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
let cluster: Cluster;
/** More than ten times the boot time on an idle machine. */
const bootMs = 180_000;

const reason = missingForQemu();

/** Sends `words` to the stdin of a command until it answers, then closes stdin. The command must then succeed. */
async function sendUntilAnswer(address: string, args: readonly string[], words: string, answer: RegExp): Promise<void> {
  const child = spawn(process.execPath, [programFile, ...args], {
    env: { ...process.env, BLIXARD_ADDR: address },
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = new Promise((resolve) => child.once("close", resolve));
  let said = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => (said += text));
  child.stdin.write(words);
  // Input that arrives before the shell is ready is lost, as on any serial line, so it is repeated.
  const again = setInterval(() => child.stdin.write(words), 10_000);
  try {
    await eventually(() => answer.test(said), bootMs, `an answer like ${answer}`);
    clearInterval(again);
    child.stdin.end();
    expect(await within(ended, bootMs, "the command ends with its input")).toBe(0);
  } finally {
    clearInterval(again);
    child.kill("SIGKILL");
  }
}

/**
 * Runs a command at a terminal. Types each answer when the expected text appears. The command must exit with `status`.
 */
async function atTerminal(
  address: string,
  args: readonly string[],
  talk: readonly (readonly [RegExp, string])[],
  status: number,
): Promise<void> {
  const command = [process.execPath, programFile, ...args].map((word) => `'${word}'`).join(" ");
  const child = spawn("script", ["--quiet", "--return", "--flush", "--command", command, "/dev/null"], {
    env: { ...process.env, BLIXARD_ADDR: address },
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = new Promise((resolve) => child.once("close", resolve));
  let said = "";
  let readTo = 0;
  child.stdout.setEncoding("utf8").on("data", (text: string) => (said += text));
  try {
    for (const [expected, typed] of talk) {
      await eventually(
        () => expected.test(said.slice(readTo)),
        bootMs,
        `${args.join(" ")} says ${expected}, it said: ${said.slice(-500)}`,
      );
      readTo = said.length;
      child.stdin.write(typed);
    }
    expect(await within(ended, bootMs, `${args.join(" ")} ends`), said).toBe(status);
  } finally {
    child.kill("SIGKILL");
  }
}

/** The guest may end before its agent has sent the exit code. */
async function endGuestBy(command: string): Promise<void> {
  const result = await cluster.any.cli(["vm", "exec", "micro", "--", command]);
  if (result.status !== 0) expectRefusal(result, 5, "OUTCOME_UNKNOWN", /whether the command went on is not known/);
}

beforeAll(async () => {
  cluster = await run.cluster(1, patientLeases);
  await cluster.work();
});

test.skipIf(reason !== null)(
  "a microVM boots, continues while its daemon restarts, shuts down on request, and is deleted",
  async () => {
    const [n1] = cluster.nodes;
    const { drivers } = await n1!.json(["node", "status"]);
    expect(drivers.find(({ name }: Json) => name === "qemu")).toMatchObject({ available: true });

    // The port is already in use. QEMU exits at once, and the reason must be reported.
    const other = createServer().listen(0, "127.0.0.1");
    await once(other, "listening");
    const taken = `127.0.0.1:${(other.address() as AddressInfo).port}`;
    expectRefusal(
      await n1!.cli(["vm", "create", "late", "--publish", `${taken}:80`, "--wait"]),
      1,
      "DRIVER_FAILED",
      new RegExp(`Could not set up host forwarding rule 'tcp:${taken}`),
    );
    other.close();
    await n1!.json(["vm", "delete", "late", "--wait"]);

    const web = await freeAddress();
    const created = await n1!.json([
      "vm",
      "create",
      "micro",
      "--driver",
      "qemu",
      "--memory",
      "192",
      "--publish",
      `${web}:80`,
      "--wait",
      "--timeout",
      `${bootMs}ms`,
    ]);
    expect(created.vm).toMatchObject({ observed: "running", driver: "qemu" });
    const { pid, uuid, isolated } = await cluster.vmWithPid("micro");
    expect(isolated).toMatch(/--isolate-guests/); // by vitest.config.ts
    const [guest] = guestsIn(run.directory, uuid);
    expect(guest?.pid).toBe(pid);
    expect(guest?.commandLine.join(" ")).toMatch(/qemu-system-x86_64 .*microvm/);
    expect(succeeded(await n1!.cli(["vm", "logs", "micro"])).stdout).toMatch(/blixard-guest: ready/);

    const kernel = succeeded(await n1!.cli(["vm", "exec", "micro", "--", "uname", "-nr"])).stdout;
    expect(kernel).toBe(`micro ${basename((await findGuestParts()).modulesRoot)}\n`);

    const piped = Buffer.from(Array.from({ length: 20_000 }, (_, at) => at % 251));
    const through = spawnSync(
      process.execPath,
      [programFile, "vm", "exec", "-i", "micro", "--", "sh", "-c", "base64; exit 9"],
      { input: piped, env: { ...process.env, BLIXARD_ADDR: n1!.address } },
    );
    expect([Buffer.from(through.stdout.toString(), "base64").equals(piped), through.status]).toEqual([true, 9]);

    const serve = "mkdir /tmp/www; echo hello > /tmp/www/index.html; httpd -p 80 -h /tmp/www";
    succeeded(await n1!.cli(["vm", "exec", "micro", "--", "sh", "-c", serve]));
    expect(await (await fetch(`http://${web}/`)).text()).toBe("hello\n");
    // For a listening socket, the third column is its backlog.
    const listener = () => spawnSync("ss", ["-ltnH", "src", web], { encoding: "utf8" }).stdout.split(/\s+/);
    await eventually(() => Number(listener()[2]) >= 128, bootMs, "the port takes many clients at once");
    const pages = await Promise.all(Array.from({ length: 8 }, () => fetch(`http://${web}/`).then((one) => one.text())));
    expect(new Set(pages)).toEqual(new Set(["hello\n"]));

    // QEMU keeps a connection open although the guest does not answer at all.
    await n1!.json(["vm", "set", "micro", "--health", "tcp:80", "--health-interval", "200ms"]);
    for (const [link, health] of [
      ["up", "healthy"],
      ["down", "unhealthy"],
      ["up", "healthy"],
    ] as const) {
      succeeded(await n1!.cli(["vm", "exec", "micro", "--", "ip", "link", "set", "eth0", link]));
      await eventually(async () => (await cluster.vm("micro")).health === health, 60_000, `the guest is ${health}`);
    }
    await n1!.json(["vm", "set", "micro", "--unset", "health"]);

    expectRefusal(await n1!.cli(["vm", "console", "micro"]), 2, "INVALID_ARGUMENT", /terminal/);
    await sendUntilAnswer(n1!.address, ["vm", "console", "micro"], "\necho $((40 + 2))\n", /^42\r?$/m);

    await atTerminal(
      n1!.address,
      ["vm", "console", "micro", "--show-log"],
      [
        [/blixard-guest: ready[^]*Ctrl-\]|Ctrl-\][^]*blixard-guest: ready/, "\r"],
        [/# (\u001b\[6n)?$/m, "echo $((40 + 3))\r"], // the shell asks for the cursor position
        [/^43\r?$/m, "\u001d"],
      ],
      0,
    );
    await atTerminal(n1!.address, ["vm", "delete", "micro"], [[/Cluster of .* Type micro to continue: /, "no\r"]], 2);
    expect(await cluster.vm("micro")).toMatchObject({ observed: "running", desired: "running" });

    await n1!.kill9();
    await n1!.start();
    expect(await cluster.vmWithPid("micro")).toMatchObject({ pid, observed: "running" });
    expect(isAlive(pid)).toBe(true);

    // The policy `never` applies to failures. A guest that reboots is started again.
    await endGuestBy("reboot");
    await eventually(
      async () =>
        (await n1!.cli(["vm", "exec", "micro", "--", "true"])).status === 0 &&
        ![null, pid].includes((await cluster.vm("micro")).pid),
      bootMs,
      "the guest is up again",
    );
    await eventually(async () => (await cluster.vm("micro")).observed === "running", bootMs, "it is reported");
    const rebooted = await cluster.vmWithPid("micro");
    expect(rebooted).toMatchObject({ observed: "running", generation: 2, uuid });
    expect(succeeded(await n1!.cli(["events"])).stdout).toMatch(/interrupted.*its guest rebooted/);

    await n1!.json(["vm", "stop", "micro", "--wait", "--timeout", `${bootMs}ms`]);
    expect(await cluster.vm("micro")).toMatchObject({ observed: "stopped", pid: null, exit: { how: "host-stop" } });
    expect([isAlive(pid), isAlive(rebooted.pid)]).toEqual([false, false]);
    await n1!.json(["vm", "start", "micro", "--wait", "--timeout", `${bootMs}ms`]);
    await endGuestBy("poweroff");
    await eventually(
      async () => (await cluster.vm("micro")).observed === "stopped",
      bootMs,
      "the guest has powered itself off",
    );
    expect(await cluster.vm("micro")).toMatchObject({ exit: { how: "guest-shutdown" }, failure: null });
    await n1!.json(["vm", "delete", "micro", "--wait"]);
    expect((await n1!.json(["vm", "list", "--consistent"])).vms).toEqual([]);
  },
  bootMs * 2 + 60_000,
);

test.skipIf(reason !== null)(
  "the clock of a guest is set after a long pause, also if its daemon has restarted meanwhile",
  async () => {
    const n1 = cluster.nodes[0]!;
    await n1.json(["vm", "create", "clock", "--boot-deadline", `${bootMs}ms`, "--wait"]);
    const date = async (...words: string[]) => succeeded(await n1.cli(["vm", "exec", "clock", "--", "date", ...words]));
    const isRight = async () => Math.abs(Number((await date("+%s")).stdout) - Date.now() / 1_000) < 3_600;
    const restart = () => n1.stop().then(() => n1.start());
    for (const meanwhile of [() => sleep(3_500), restart]) {
      // A clock that is years behind shows the correction however busy the machine is.
      await date("-s", "@1000000000");
      expect(await isRight()).toBe(false);
      await n1.json(["vm", "pause", "clock", "--wait"]);
      await meanwhile();
      await eventually(() => n1.json(["vm", "resume", "clock", "--wait"]), bootMs, "the guest continues");
      await eventually(isRight, bootMs, "the clock of the guest is set");
    }
    await n1.json(["vm", "delete", "clock", "--wait"]);
  },
  4 * bootMs,
);
