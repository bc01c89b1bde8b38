/** Finds public SSH keys that are not whole. See RFC 4253, section 6.6, and PROTOCOL.certkeys of OpenSSH. */

/** The number of fields after the name of the type. Each is a length of four bytes, and so many bytes. */
const fieldsByType: ReadonlyMap<string, number> = new Map([
  ["ssh-ed25519", 1],
  ["ssh-rsa", 2],
  ["ssh-dss", 4],
  ["ecdsa-sha2-nistp256", 2],
  ["ecdsa-sha2-nistp384", 2],
  ["ecdsa-sha2-nistp521", 2],
  ["sk-ssh-ed25519@openssh.com", 2],
  ["sk-ecdsa-sha2-nistp256@openssh.com", 3],
]);

/** A field with a length of its own, or a number of so many bytes. */
type Field = "string" | 4 | 8;

const certificateSuffix = "-cert-v01@openssh.com";
const strings = (count: number): readonly Field[] => Array.from({ length: count }, () => "string");

/** Returns whether the key has its type and all fields of it. Of an unknown type, only the name is checked. */
export function isWholeSshKey(type: string, base64: string): boolean {
  const bytes = Buffer.from(base64, "base64");
  // OpenSSH needs the padding.
  if (bytes.toString("base64") !== base64 || bytes.toString("latin1", 4, 4 + type.length) !== type) return false;
  const fields = fieldsOf(type);
  if (fields === undefined) return bytes.length > 4 + type.length;
  let offset = 0;
  for (const field of ["string" as const, ...fields]) {
    if (offset + 4 > bytes.length) return false;
    offset += field === "string" ? 4 + bytes.readUInt32BE(offset) : field;
  }
  return offset === bytes.length;
}

function fieldsOf(type: string): readonly Field[] | undefined {
  const isCertificate = type.endsWith(certificateSuffix);
  const plain = isCertificate ? type.slice(0, -certificateSuffix.length) : type;
  const count = fieldsByType.get(plain) ?? fieldsByType.get(`${plain}@openssh.com`);
  if (count === undefined) return undefined;
  // A nonce and the key; serial, kind, id and principals; the two times; options, extensions, reserve and signature.
  return isCertificate ? [...strings(1 + count), 8, 4, ...strings(2), 8, 8, ...strings(5)] : strings(count);
}
