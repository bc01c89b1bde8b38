/** The credential and the address of a request. The node that the client has called adds them to the envelope. */

import { type Check, isShape, shape } from "../check-value.ts";

export interface RequestOrigin {
  /** `key:ID`, `token:ID` or `login:ID`. Administrators on the machine of a node need none. */
  readonly credential?: string;
  /** An IP address, or `local:NODE`. */
  readonly source?: string;
}

const isWord: Check = (value) =>
  typeof value === "string" && /^[!-~]{1,100}$/.test(value) ? null : "must be 1 to 100 visible ASCII characters";

export const isRequestOrigin = isShape(shape({}, { credential: isWord, source: isWord }));

/** Returns the fields that are known and valid. An odd address must not make the cluster refuse the request. */
export function requestOrigin(credential: string | undefined, source: string | undefined): RequestOrigin {
  return {
    ...(credential !== undefined && isWord(credential) === null && { credential }),
    ...(source !== undefined && isWord(source) === null && { source }),
  };
}
