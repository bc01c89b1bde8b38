/** Finds public SSH keys that are not whole. See RFC 4253, section 6.6, and PROTOCOL.certkeys of OpenSSH. */

/**
 * A string is a length of four bytes, and so many bytes. A number has 4 or 8 bytes. An Ed25519 key is a string of
 * exactly 32 bytes: if characters are lost there, a byte of the key can become a length that fits the rest.
 */
type Field = "string" | "ed25519" | 4 | 8;

const ed25519Bytes = 32;
const certificateSuffix = "-cert-v01@openssh.com";
const strings = (count: number): readonly Field[] => Array.from({ length: count }, () => "string");

/** The fields after the name of the type. */
const fieldsByType = new Map<string, readonly Field[]>([
  ["ssh-ed25519", ["ed25519"]],
  ["ssh-rsa", strings(2)],
  ["ssh-dss", strings(4)],
  ["ecdsa-sha2-nistp256", strings(2)],
  ["ecdsa-sha2-nistp384", strings(2)],
  ["ecdsa-sha2-nistp521", strings(2)],
  ["sk-ssh-ed25519@openssh.com", ["ed25519", "string"]],
  ["sk-ecdsa-sha2-nistp256@openssh.com", strings(3)],
]);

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
    if (field === "ed25519" && bytes.readUInt32BE(offset) !== ed25519Bytes) return false;
    offset += typeof field === "number" ? field : 4 + bytes.readUInt32BE(offset);
  }
  return offset === bytes.length;
}

function fieldsOf(type: string): readonly Field[] | undefined {
  const isCertificate = type.endsWith(certificateSuffix);
  const plain = isCertificate ? type.slice(0, -certificateSuffix.length) : type;
  const key = fieldsByType.get(plain) ?? fieldsByType.get(`${plain}@openssh.com`);
  if (key === undefined) return undefined;
  // A nonce and the key; serial, kind, id and principals; the two times; options, extensions, reserve and signature.
  return isCertificate ? ["string", ...key, 8, 4, ...strings(2), 8, 8, ...strings(5)] : key;
}
