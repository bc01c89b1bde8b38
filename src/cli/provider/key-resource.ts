/** `blixard_key`. */

import { parseKey } from "../../client/values/name.ts";
import { userErrorOf } from "../../client/session/user-error.ts";
import { computed, requiredText } from "./attributes.ts";
import { consistent } from "./operation.ts";
import { existsAlready, nullIfAbsent, type Resource } from "./resource.ts";
import { textIn } from "./values.ts";

export const keyResource: Resource = {
  description: "A key of the key-value store.",
  attributes: [
    { ...requiredText("key", "The key, such as /config/limits.", parseKey), replaces: true },
    { name: "value", type: "string", use: "required", description: "Its value." },
    computed("version", "number", "Its version, which grows with each write.", () => true),
  ],
  async create(operation, planned) {
    const key = textIn(planned, "key");
    const value = textIn(planned, "value");
    const { version } = await operation
      .write((client, request, options) => client.kv.putIfAbsent({ request, key, value }, options), { keys: [key] })
      .catch((error: unknown) => {
        throw userErrorOf(error)?.code === "ALREADY_EXISTS" ? existsAlready("blixard_key", "key", key) : error;
      });
    return { version };
  },
  async read(operation, state) {
    const key = textIn(state, "key");
    const found = await operation
      .read((client, options) => client.kv.get({ key, ...consistent }, options))
      .catch(nullIfAbsent);
    return found?.item ? { key, value: found.item.value, version: found.item.version } : null;
  },
  /** A value that was written after the plan is not overwritten. */
  async update(operation, planned, prior) {
    const swap = { key: textIn(planned, "key"), value: textIn(planned, "value"), ifValue: textIn(prior, "value") };
    const { version } = await operation.write(
      (client, request, options) => client.kv.compareAndSwap({ request, ...swap }, options),
      { keys: [swap.key] },
    );
    return { version };
  },
  remove(operation, state) {
    const key = textIn(state, "key");
    return operation
      .write((client, request, options) => client.kv.delete({ request, key }, options), { keys: [key] })
      .catch(nullIfAbsent);
  },
};
