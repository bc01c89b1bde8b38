/** A `#` or `\` ends the host of a URL. In a user name or a password, it makes the user name the host. */

export function hasUnescapedLogin(url: string): boolean {
  const [, authority = ""] = /^\s*\w+:\/\/([^/?]*)@/.exec(url) ?? [];
  return /[#\\]/.test(authority);
}
