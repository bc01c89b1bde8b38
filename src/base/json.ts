/** Returns undefined if the text is no JSON. It does not check that the value is a `T`. */
export function parseJson<T = unknown>(text: string): T | null | undefined {
  try {
    return JSON.parse(text) as T;
  } catch {
    // The message of the parser would quote the text, which may have a secret.
    return undefined;
  }
}

/** Returns undefined if the text is no JSON, or a value without fields. */
export function parseObject(text: string): Record<string, unknown> | undefined {
  const value = parseJson(text);
  return typeof value === "object" && value !== null ? { ...value } : undefined;
}
