/** What viewers read in place of a secret. */

import { parseJson } from "../../../../base/json.ts";

export const hidden = "(hidden)";

/** Fields whose whole text may be secret. Configurations of networks can contain keys of tunnels. */
const secretTexts: ReadonlySet<string> = new Set(["userData", "metaData", "networkConfig", "passwordHash"]);
/** Field with environment variables, whose names are no secret. */
const variables = "env";

const namesSecret = new RegExp(`"(?:${[variables, ...secretTexts].join("|")})":`);

/** Returns the replacement for a secret. */
type Replace = (secret: string) => string;

/**
 * Returns a message or a record with all secrets replaced, at any depth, and also in fields that contain JSON. What has
 * no secret is not copied.
 */
function replaceSecrets(value: unknown, replace: Replace): unknown {
  if (typeof value === "string") return replaceInJson(value, replace);
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value;
  let copy: object | undefined;
  for (const name in value) {
    const field: unknown = Reflect.get(value, name);
    const replaced = replaceInField(name, field, replace);
    if (replaced !== field) Reflect.set((copy ??= Array.isArray(value) ? [...value] : { ...value }), name, replaced);
  }
  return copy ?? value;
}

function replaceInField(name: string, field: unknown, replace: Replace): unknown {
  if (typeof field === "string" && secretTexts.has(name)) return field === "" ? field : replace(field);
  if (name !== variables || !Array.isArray(field)) return replaceSecrets(field, replace);
  return field.map((variable) => String(variable).replace(/(?<==)[^]*/, replace));
}

function replaceInJson(text: string, replace: Replace): string {
  if (!(text.startsWith("{") || text.startsWith("[")) || !namesSecret.test(text)) return text;
  const parsed = parseJson(text);
  if (parsed === undefined) return text;
  return JSON.stringify(replaceSecrets(parsed, replace));
}

export function withoutSecrets<Message>(message: Message): Message {
  return replaceSecrets(message, () => hidden) as Message;
}

/** Returns the secrets in a message. Those that were hidden are among them as `hidden`. */
export function secretsIn(message: unknown): readonly string[] {
  const found: string[] = [];
  replaceSecrets(message, (secret) => (found.push(secret), secret));
  return found;
}
