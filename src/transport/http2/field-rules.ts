/**
 * Rules of RFC 9113 for the fields of a request. A proxy may read a request that violates them differently than this
 * server would, so such a request is malformed and is not served.
 */

import type { Field } from "./header-block.ts";

/** A token (RFC 9110, 5.6.2) in lower case (RFC 9113, 8.2.1). */
const nameForm = /^[a-z0-9!#$%&'*+.^_`|~-]+$/;
/** Matches a control character other than a tab, and white space at either end (8.2.1). */
const invalidValue = /[^\t -~\x80-\xff]|^[ \t]|[ \t]$/;
/** These fields describe a connection of HTTP/1.1 (8.2.2). */
const connectionFields = new Set(["connection", "proxy-connection", "keep-alive", "transfer-encoding", "upgrade"]);

/**
 * The pseudo-headers of a request, with the forms of their values (8.3.1). An authority has no user, but may have
 * slashes, because some gRPC clients send the path of a Unix socket.
 */
const pseudoHeaderForms = new Map([
  [":method", /^[\w!#$%&'*+.^`|~-]+$/],
  [":scheme", /^[a-z][a-z0-9+.-]*$/i],
  [":authority", /^[!-?A-~\x80-\xff]+$/],
  [":path", /^(?:\/[!-~\x80-\xff]*|\*)$/],
]);

/** Returns true if the header section of a request is malformed. */
export function isMalformedRequest(fields: readonly Field[]): boolean {
  /** The fields that a request may have only once. */
  const single = new Map<string, string>();
  let hasRegularField = false;
  for (const field of fields) {
    const { name, value } = field;
    const isPseudoHeader = name.startsWith(":");
    if (isPseudoHeader) {
      if (hasRegularField || pseudoHeaderForms.get(name)?.test(value) !== true) return true;
    } else {
      hasRegularField = true;
      if (!isValidField(field)) return true;
    }
    if (isPseudoHeader || name === "host" || name === "content-length") {
      if (single.has(name)) return true;
      single.set(name, value);
    }
  }
  const length = single.get("content-length");
  return !hasTarget(single) || namesTwoHosts(single) || (length !== undefined && !/^\d{1,15}$/.test(length));
}

/** Returns true if the trailer section of a request is malformed. It may have no pseudo-headers (8.1). */
export function areMalformedTrailers(fields: readonly Field[]): boolean {
  return !fields.every(isValidField);
}

function isValidField({ name, value }: Field): boolean {
  if (name === "te") return value.toLowerCase() === "trailers";
  return nameForm.test(name) && !invalidValue.test(value) && !connectionFields.has(name);
}

/** Returns true if the request has the pseudo-headers that its method needs (8.3.1 and 8.5). */
function hasTarget(fields: ReadonlyMap<string, string>): boolean {
  const method = fields.get(":method");
  const path = fields.get(":path");
  if (method === "CONNECT") return fields.has(":authority") && !fields.has(":scheme") && path === undefined;
  if (path === "*" && method !== "OPTIONS") return false;
  return method !== undefined && path !== undefined && fields.has(":scheme");
}

function namesTwoHosts(fields: ReadonlyMap<string, string>): boolean {
  const host = fields.get("host");
  const authority = fields.get(":authority");
  if (host === undefined || authority === undefined) return false;
  const defaultPort = fields.get(":scheme")?.toLowerCase() === "https" ? /:(?:443)?$/ : /:(?:80)?$/;
  const normalised = (text: string): string => text.toLowerCase().replace(defaultPort, "");
  return normalised(host) !== normalised(authority);
}
