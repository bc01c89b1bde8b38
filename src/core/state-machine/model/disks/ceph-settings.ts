/**
 * The settings of a Ceph client that blixard accepts. All others are left out, because a setting can name a file to
 * write, a library to load, or a cache that loses flushed writes. The patterns allow nothing that `ceph.conf` quotes.
 */

const modes = { pattern: /^(?:crc|secure)(?:[ ,]+(?:crc|secure))?$/, expected: "crc, secure, or both" };
const truth = { pattern: /^(?:true|false|1|0)$/i, expected: "true or false" };

const listed: Readonly<Record<string, { readonly pattern: RegExp; readonly expected: string }>> = {
  fsid: { pattern: /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/, expected: "a UUID, as `ceph fsid` prints it" },
  mon_host: { pattern: /^[\w[][\w .,:/[\]-]{0,999}$/, expected: "the addresses or names of the monitors" },
  ms_client_mode: modes,
  ms_mon_client_mode: modes,
  ms_bind_ipv4: truth,
  ms_bind_ipv6: truth,
};

export const listedCephSettings: readonly string[] = Object.keys(listed);

/** Returns what is wrong with a setting, or null. The text does not quote the value. */
export function cephSettingProblem(name: string, value: string): string | null {
  const rule = Object.hasOwn(listed, name) ? listed[name] : undefined;
  if (rule === undefined) return `blixard takes only these settings of Ceph: ${listedCephSettings.join(", ")}`;
  return rule.pattern.test(value) ? null : `${name} must be ${rule.expected}`;
}

/** The names of Ceph pools and users that need no quotes in a cap, and do not look like a flag. */
export function isCephName(text: string): boolean {
  return /^\w[\w.-]{0,99}$/.test(text);
}

/** A cephx key in Base64: 12 bytes of header, and a secret of 16 bytes or more. */
export function isCephKey(text: string): boolean {
  return /^A[A-Za-z\d+/]{37,125}={0,2}$/.test(text) && text.length % 4 === 0;
}
