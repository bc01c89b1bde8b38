/** URLs of files to download. */

import { UserError } from "../../base/errors.ts";
import { hasUnescapedLogin } from "../../base/url-login.ts";
import { fallBack, tryOr } from "../../base/os/expected-errors.ts";

/** Throws `UserError INVALID_ARGUMENT`. The error does not repeat the text, which may contain a password. */
export function parseUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !["http:", "https:"].includes(url.protocol))
    throw new UserError("INVALID_ARGUMENT", "the URL is not a valid https:// or http:// URL", {
      next: "Correct it, or download the file with another program and give its path.",
    });
  if (url.username === "" && url.password === "" && !hasUnescapedLogin(text)) return url;
  const which = hasUnescapedLogin(text) ? "" : `${shownUrl(url)}: `;
  throw new UserError("INVALID_ARGUMENT", `${which}a URL with a user name or password is not supported`, {
    next: "Download the file with another program, and give its path.",
  });
}

/** Returns the URL for messages. The query is left out, because that of a signed URL is a secret. */
export function shownUrl({ protocol, host, pathname }: URL): string {
  return `${protocol}//${host}${pathname}`;
}

/** Returns whether the cluster may record the URL of an image, which all users can read. */
export function isPublicUrl(url: URL): boolean {
  return url.search === "" && shownUrl(url).length <= 2_048;
}

/** Returns the last part of the path, as a list of checksums names it. */
export function fileNameIn({ pathname }: URL): string {
  const name = pathname.slice(pathname.lastIndexOf("/") + 1);
  return tryOr(() => decodeURIComponent(name), fallBack(name, "URIError"));
}
