/** The checks between two workers: a private network, a replica, and a live migration. */

import { randomUUID } from "node:crypto";
import type { NetworkFinding } from "../../transport/messages.generated.ts";
import { requireBlocks, writerScript } from "./numbered-blocks.ts";
import { isRunning, type ObservedGuest } from "./observed-guest.ts";
import { measureLoss, withLoss } from "./packet-loss.ts";
import { failed, type Finding, passed, warning } from "./results.ts";
import type { ValidationRun, Worker } from "./validation-run.ts";

/** The headers of IPv4 and ICMP. */
const pingHeaderBytes = 28;

/** The MTU of the guest, and the largest size of packets that were answered. */
export interface Pings {
  readonly mtu: number;
  readonly answered: "none" | "small" | "full";
}

/** A ping reply is as large as its request, so pings from one guest test both directions. */
export async function checkNetwork(
  run: ValidationRun,
  sender: ObservedGuest,
  receiver: ObservedGuest,
): Promise<Finding> {
  const address = await receiver.until("the address of the guest", (vm) => vm.status?.addresses[0]);
  const ping = async (seconds: number): Promise<Pings> => {
    const output = await sender.run(`
      answers() { for wait in 1 2 ${seconds}; do ping -c 1 -W $wait -s $1 ${address} >/dev/null 2>&1 && return; done; }
      read mtu </sys/class/net/eth0/mtu
      if answers $((mtu - ${pingHeaderBytes})); then size=full; elif answers 56; then size=small; else size=none; fi
      echo $mtu $size`);
    const [mtu, answered] = output.split(" ");
    return { mtu: Number(mtu), answered: answered as Pings["answered"] };
  };
  const first = await ping(3);
  const { findings } = await run.daemon.read((client, options) =>
    client.cluster.networkStatus({ name: run.network }, options),
  );
  // Ping again after a failure, because a busy worker may only now have learned of its peer.
  const pings = first.answered === "full" ? first : await ping(15);
  const finding = networkFinding(pings, findings);
  if (finding.outcome === "failed") return finding;
  const counts = await measureLoss(sender, address, pings.mtu - pingHeaderBytes);
  // The guest knows of a reduced MTU also if the probes of the workers have missed it.
  return counts.isFragmented ? networkFinding({ ...pings, answered: "small" }, findings) : withLoss(finding, counts);
}

/** The workers' probes only supply the cause when the guests' pings fail, because a busy machine can miss a probe. */
export function networkFinding(
  { mtu, answered }: Pings,
  findings: readonly Pick<NetworkFinding, "kind" | "text" | "next">[],
): Finding {
  const explained = (seen: string, kinds: readonly string[], next: string): Finding => {
    const cause = findings.find(({ kind }) => kinds.includes(kind));
    return cause === undefined ? failed(seen, next) : failed(`${seen}: ${cause.text}`, cause.next);
  };
  if (answered === "none")
    return explained(
      "the guests cannot reach each other",
      ["blocked", "families", "worker", "vm"],
      "Open UDP port 7100 between the nodes.",
    );
  // A reduced MTU fails the check even if pings succeed, because the guest fragments them after an ICMP message.
  if (answered === "small" || findings.some(({ kind }) => kind === "reduced-mtu"))
    return explained(
      `small packets arrive, but not those of ${mtu} bytes`,
      ["small-mtu", "reduced-mtu"],
      "Raise the MTU between the nodes to 1500.",
    );
  const checksums = findings.find(({ kind }) => kind === "checksums");
  if (checksums !== undefined) return warning(checksums.text, checksums.next);
  return passed(`the guests exchange packets of ${mtu} bytes`, { mtu });
}

export async function checkReplica(guest: ObservedGuest): Promise<Finding> {
  return passed(`the replica on ${await guest.awaitReplica()} is in sync`);
}

/** The guest writes all the time. It keeps the count in its memory, so a restart would lose it. */
export async function checkLiveMigration(
  run: ValidationRun,
  guest: ObservedGuest,
  target: Worker,
  advice: string,
): Promise<Finding> {
  const marker = randomUUID();
  const writer = writerScript(marker, "busybox usleep 200000");
  const awaitWrite =
    'seen=$(tail -n 1 /tmp/count); while [ "$(tail -n 1 /tmp/count)" = "$seen" ]; do [ -s /tmp/errors ] && cat /tmp/errors >&2 && exit 1; sleep 1; done';
  await guest.run(`echo 0 >/tmp/count; setsid sh -c '${writer}' </dev/null >>/tmp/count 2>/tmp/errors & ${awaitWrite}`);
  // The workers abort a migration that a busy machine delays too much.
  const firstFailure = await migrate(run, guest, target);
  const failure = firstFailure === null ? null : await migrate(run, guest, target);
  if (failure !== null)
    return failed(
      `the live migration has failed twice: ${failure}`,
      `${advice} The logs of both daemons have the details.`,
    );
  const count = Number(await guest.run(`ls /tmp/count >/dev/null || exit; ${awaitWrite}; tail -n 1 /tmp/count`));
  const next = `Check the disk of ${target.name}. If it is sound, report this bug with \`blixard cluster validate --report FILE\`.`;
  await requireBlocks(guest, { mark: marker, count }, "the live migration has lost data", next);
  const pauseMs = await guest.until("the length of the pause", async () => (await guest.inspect()).trial.pauseMs);
  const result = passed(`the guest has kept its memory and ${count} blocks; it paused for ${pauseMs} ms`, { pauseMs });
  if (firstFailure === null) return result;
  return {
    ...result,
    ...warning(`only the second attempt has succeeded: ${firstFailure}`, "Check the load of both machines."),
  };
}

/** Returns why the guest has stayed on its worker, or null. */
async function migrate(
  { daemon }: ValidationRun,
  guest: ObservedGuest,
  { nodeId: to }: Worker,
): Promise<string | null> {
  const { name } = await guest.view();
  await daemon.write((client, request, options) => client.vm.migrate({ request, name, to, live: true }, options));
  const vm = await guest.until("the live migration", (now) =>
    isRunning(now) && now.movingTo === "" ? now : undefined,
  );
  return vm.ownerId === to ? null : vm.failure || "it was cancelled";
}
