/** Detects an unescaped `#` or `\` in the credentials of a URL. A parser would take the user name for the host. */

export function hasUnescapedLogin(url: string): boolean {
  const [, authority = ""] = /^\s*\w+:\/\/([^/?]*)@/.exec(url) ?? [];
  return /[#\\]/.test(authority);
}
