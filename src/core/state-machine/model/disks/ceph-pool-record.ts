/**
 * Pools in Ceph, from level 7 on. Such a pool belongs to the cluster. Each worker reports whether it reaches the pool
 * (`pool-record.ts`), and its capacity is counted once.
 */

import {
  type Check,
  isCount,
  isIdentifier,
  isListOf,
  isMessage,
  isName,
  isObject,
  isTrue,
  matches,
} from "../check-value.ts";
import { type Shape, shape } from "../check-value.ts";
import type { OutsideCredential } from "../access/outside-credential.ts";
import type { Name } from "../names.ts";

export const mostCephPools = 16;

export interface CephPoolSettings {
  readonly name: Name;
  /** The id of the Ceph cluster. */
  readonly fsid: string;
  /** The name of the pool in Ceph. */
  readonly cephPool: string;
  /** Without the prefix `client.`. */
  readonly user: string;
  /** The cephx key of `user`. No event, trace, export, list or refusal may contain it. */
  readonly secretKey: OutsideCredential;
  /** Settings of `ceph.conf`, such as `mon_host`. */
  readonly config: Readonly<Record<string, string>>;
  /** The capacity that placement may assign. */
  readonly sizeMib: number;
}

export interface CephPoolRecord extends CephPoolSettings {
  /** Set by a recovery, which may be a trial beside the living cluster. Nothing in Ceph may be changed meanwhile. */
  readonly isUnconfirmed?: true;
}

export type CephPoolCommand =
  /** Adds a pool, or changes its key, its configuration or its size. */
  | ({ readonly kind: "pool-set" } & CephPoolSettings)
  /** With `leavesImages`, the images of deleted VMs that could not be deleted stay in Ceph. */
  | { readonly kind: "pool-remove"; readonly name: Name; readonly leavesImages?: true }
  /** An admin says that the machines of the former cluster are off. */
  | { readonly kind: "pool-confirm"; readonly name: Name };

const isCephName = matches(/^\w[\w.-]{0,127}$/, "up to 128 letters, digits, '_', '.' and '-'");
const isSettingName = matches(/^[a-z][a-z0-9_]{0,63}$/, "settings whose names have only a-z, 0-9 and '_'");
const isSettingValue = matches(/^[ -~]{0,4096}$/, "settings whose values are one line of ASCII");
const isConfig: Check = (value) => {
  if (!isObject(value)) return "must be an object";
  return isListOf(isSettingName, 64)(Object.keys(value)) ?? isListOf(isSettingValue, 64)(Object.values(value));
};

export const cephPoolShapes: readonly (readonly [CephPoolCommand["kind"], Shape])[] = [
  [
    "pool-set",
    shape({
      kind: isMessage,
      name: isName,
      fsid: isIdentifier,
      cephPool: isCephName,
      user: isCephName,
      secretKey: matches(/^[A-Za-z0-9+/]{16,256}={0,2}$/, "a cephx key in base64"),
      config: isConfig,
      sizeMib: isCount(1),
    }),
  ],
  ["pool-remove", shape({ kind: isMessage, name: isName }, { leavesImages: isTrue })],
  ["pool-confirm", shape({ kind: isMessage, name: isName })],
];
