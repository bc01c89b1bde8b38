/** The TLS key of one link between a QEMU and the replica of its volume. Both ends keep it in a directory. */

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";

/** Name of the key in QEMU's file of pre-shared keys. */
export const keyName = "owner";

/** The group ffdhe2048 of RFC 7919. Without it, `qemu-nbd` computes a group at each start, which takes many seconds. */
const group = `-----BEGIN DH PARAMETERS-----
MIIBCAKCAQEA//////////+t+FRYortKmq/cViAnPTzx2LnFg84tNpWp4TZBFGQz
+8yTnc4kmz75fS/jY2MMddj2gbICrsRhetPfHtXV/WVhJDP1H18GbtCFY2VVPe0a
87VXE15/V8k1mE8McODmi3fipona8+/och3xWKE2rec1MKzKT0g6eXq8CrGCsyT7
YdEIqUuyyOP7uWrat2DX9GgdT0Kj3jlN9K5W7edjcrsZCwenyO4KbXCeAvzhzffi
7MA0BM0oNC9hkXL+nOmFg/+OTxIy7vKBg8P+OxtMb61zO7X8vC7CIAXFjvGDfRaD
ssbzSibBsu/6iGtCOGEoXJf//////////wIBAg==
-----END DH PARAMETERS-----
`;

export async function writeKey(directory: string, key: Uint8Array): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await writeFile(join(directory, "keys.psk"), `${keyName}:${Buffer.from(key).toString("hex")}\n`, { mode: 0o600 });
  await writeFile(join(directory, "dh-params.pem"), group, { mode: 0o600 });
}
