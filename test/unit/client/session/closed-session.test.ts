/** Work in the background, such as the renewal of a validation, may outlast its command and the session. */

import { expect, test } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import { DaemonSession } from "../../../../src/client/session/daemon-session.ts";
import { type CallOptions, type Connection, connectClient } from "../../../../src/transport/client.ts";
import { handlersOf, startServer, until } from "../../transport/loopback.ts";

const get = (client: Connection, options: CallOptions) => client.kv.get({ key: "/a" }, options);
const kinds = {
  read: (daemon: DaemonSession) => daemon.read(get),
  once: (daemon: DaemonSession) => daemon.once(get),
  write: (daemon: DaemonSession) => daemon.write((client, _request, options) => get(client, options)),
  wait: (daemon: DaemonSession) =>
    daemon.wait(async (client, options) => ({ done: true, value: await get(client, options) }), "the key"),
};

test.each(Object.entries(kinds))("a %s that waits for a leader ends when its session is closed", async (_, send) => {
  let attempts = 0;
  const refuse = async () => {
    attempts += 1;
    throw new UserError("NO_LEADER", "there is no leader");
  };
  const { address } = await startServer(handlersOf({ cluster: { nodeStatus: async () => ({}) }, kv: { get: refuse } }));
  const daemon = new DaemonSession({ address, timeoutMs: 600_000, notify: () => {}, connect: connectClient });
  const outcome = send(daemon).catch((error: unknown) => error);
  await until(() => expect(attempts).toBeGreaterThan(0));
  daemon.close();
  expect(await outcome).toMatchObject({ name: "UserError", code: "WRONG_STATE" });
});
