/** Waits at boot for the disk and the IP address of a node, which may appear after its daemon has started. */

import { once } from "node:events";
import { createServer } from "node:net";
import { UserError } from "../../../base/errors.ts";
import { containsNode, isUnmounted, notesOfMissingNode } from "../../../base/os/node-note.ts";
import { parseAddress } from "../../../transport/address.ts";
import { type Clock, realClock } from "../../../client/session/clock.ts";
import { notify } from "../../terminal/output.ts";
import { isService, reportStatus } from "../../terminal/service-manager.ts";

interface NodeLocation {
  readonly dataDir: string;
  readonly listen: string;
}

interface Missing {
  readonly what: string;
  readonly next: string;
}

/**
 * A starting service delays the boot, and so perhaps the program that configures the address. After this time the
 * daemon therefore exits with a status that makes systemd restart it, and the wait begins again.
 */
const longestWaitMs = 60_000;
const pauseMs = 250;

/** Resolves when the daemon can start, and says what it waits for. Throws `TIMEOUT` if that does not come. */
export async function awaitMachine(location: NodeLocation, clock: Clock = realClock, say = report): Promise<void> {
  const endMs = clock.now() + longestWaitMs;
  let reported = "";
  for (let missing = await findMissing(location); missing !== null; missing = await findMissing(location)) {
    if (clock.now() >= endMs) throw stillMissing(missing);
    if (missing.what !== reported) say(missing);
    reported = missing.what;
    await clock.sleep(pauseMs);
  }
}

/** Throws the error of a start that failed. If the address has gone in the meantime, systemd must try again. */
export async function rethrowStartFailure(location: NodeLocation, error: unknown): Promise<never> {
  const isRefusal = error instanceof UserError && error.code === "INVALID_ARGUMENT";
  const missing = isRefusal ? await missingAddress(location) : null;
  throw missing === null ? error : stillMissing(missing);
}

function stillMissing({ what, next }: Missing): UserError {
  return new UserError("TIMEOUT", `the daemon cannot start without ${what}`, { next });
}

function report({ what, next }: Missing): void {
  notify(`waiting for ${what}. ${next}`);
  reportStatus(`waiting for ${what}`);
}

async function findMissing(location: NodeLocation): Promise<Missing | null> {
  return missingData(location) ?? (await missingAddress(location));
}

function missingData({ dataDir }: NodeLocation): Missing | null {
  const [note] = notesOfMissingNode(dataDir);
  if (note === undefined) return null;
  const why = isUnmounted(dataDir, note) ? `${note.mountPoint} is not mounted` : "the directory is empty";
  return {
    what: `the data of its node in ${dataDir}: ${why}`,
    next: `Mount its disk. If the node is lost, and a new one should start there, remove the note ${note.path}.`,
  };
}

/** An IPv6 address is also unavailable while the kernel checks it for duplicates. */
const lateReasons: Readonly<Record<string, string>> = {
  EADDRNOTAVAIL: "this machine does not have it",
  ENODEV: "its interface does not exist",
  ENOTFOUND: "the name is unknown",
  EAI_AGAIN: "no name server answers",
};

/**
 * Checks whether the listen address exists yet. Only a systemd service waits for it; elsewhere the user sees the error
 * at once. A new node opens no port, so it needs no address.
 */
async function missingAddress({ dataDir, listen }: NodeLocation): Promise<Missing | null> {
  if (!isService() || !containsNode(dataDir)) return null;
  const { host } = parseAddress(listen, 0);
  const server = createServer();
  try {
    await once(server.listen({ host, port: 0 }), "listening");
    await once(server.close(), "close");
    return null;
  } catch (error) {
    const why = lateReasons[(error as NodeJS.ErrnoException).code ?? ""];
    if (why === undefined) return null; // the daemon reports it
    return {
      what: `the address ${host}: ${why}`,
      next: "Bring its interface up. If the machine has another address now, see `blixard cluster readdress --help`.",
    };
  }
}
