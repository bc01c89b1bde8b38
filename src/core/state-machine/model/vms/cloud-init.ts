/** What a guest with cloud-init sets up at its first boot. The user defines it when the VM is created. */

import { parseJson } from "../../../../base/json.ts";
import { fitsBytes, isListOf, isObject, isShape, shape, type Check } from "../check-value.ts";

export interface CloudInit {
  /** Default: the name of the VM. */
  readonly hostname?: string;
  /** Public keys that may log in as the default user of the image, as in `authorized_keys`. */
  readonly sshKeys?: readonly string[];
  /** Hash of the password of the default user, as in `/etc/shadow`. */
  readonly passwordHash?: string;
  /** User data as cloud-init defines it: a cloud-config or a script. */
  readonly userData?: string;
  /** Network configuration of cloud-init, version 1 or 2. Default: DHCP. */
  readonly networkConfig?: string;
  /** Further metadata, as a JSON object. Its values replace those that are derived from the VM. */
  readonly metaData?: string;
}

/** Upper limit for the user data. Every change of the VM writes its whole record. */
const userDataBytes = 32 * 1024;
const networkConfigBytes = 8 * 1024;

const isText =
  (bytes: number): Check =>
  (value) =>
    typeof value === "string" && value !== "" && fitsBytes(value, bytes)
      ? null
      : `must be a text of 1 to ${bytes} bytes`;

/** A host name with its domain, or without. */
const isHostname: Check = (value) =>
  typeof value === "string" && value.length <= 253 && value.split(".").every(isHostLabel)
    ? null
    : "must be a host name: letters, digits and hyphens, with points between its parts";

const isHostLabel = (label: string): boolean => /^[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?$/.test(label);

const isSshKey: Check = (value) =>
  typeof value === "string" && /^[\x21-\x7e]+ [A-Za-z0-9+/=]+( [^\r\n]*)?$/.test(value) && value.length <= 8_192
    ? null
    : "must be a line with a public SSH key";

const isPasswordHash: Check = (value) =>
  typeof value === "string" && /^\$(?:2[aby]|5|6)\$[A-Za-z0-9./$=]{20,200}$/.test(value)
    ? null
    : "must be a hash of a password by bcrypt, SHA-256 or SHA-512";

const isMetaData: Check = (value) => {
  if (isText(networkConfigBytes)(value) === null) {
    const data = parseJson(String(value));
    if (isObject(data) && !Array.isArray(data)) return null;
  }
  return `must be a JSON object of at most ${networkConfigBytes} bytes`;
};

export const isCloudInit = isShape(
  shape(
    {},
    {
      hostname: isHostname,
      sshKeys: isListOf(isSshKey, 32),
      passwordHash: isPasswordHash,
      userData: isText(userDataBytes),
      networkConfig: isText(networkConfigBytes),
      metaData: isMetaData,
    },
  ),
);

/** Copies the settings with their fields in a fixed order: rows are compared byte by byte. */
export function copyOfCloudInit(settings: CloudInit): CloudInit {
  const { hostname, sshKeys, passwordHash, userData, networkConfig, metaData } = settings;
  return {
    ...(hostname === undefined ? {} : { hostname }),
    ...(sshKeys === undefined ? {} : { sshKeys: [...sshKeys] }),
    ...(passwordHash === undefined ? {} : { passwordHash }),
    ...(userData === undefined ? {} : { userData }),
    ...(networkConfig === undefined ? {} : { networkConfig }),
    ...(metaData === undefined ? {} : { metaData }),
  };
}
