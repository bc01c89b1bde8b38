/** `JSON.parse` takes the last value of a repeated key, and other readers take the first. So they would disagree. */

/** Returns a key that one object has twice, or undefined. `text` must be valid JSON. */
export function repeatedKeyIn(text: string): string | undefined {
  const open: Set<string>[] = [];
  let lastString = "";
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === "{") open.push(new Set());
    else if (character === "}") open.pop();
    else if (character === '"') {
      const start = at;
      for (at++; text[at] !== '"'; at++) if (text[at] === "\\") at++;
      lastString = text.slice(start, at + 1);
    } else if (character === ":") {
      // One key has several spellings, such as "by" and "\u0062y".
      const key = lastString.includes("\\") ? (JSON.parse(lastString) as string) : lastString.slice(1, -1);
      const keys = open.at(-1);
      if (keys?.has(key) === true) return key;
      keys?.add(key);
    }
  }
  return undefined;
}
