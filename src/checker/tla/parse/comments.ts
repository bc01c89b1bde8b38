/** Removes comments, which may be nested. Line breaks stay, so that the line numbers of later tokens are right. */
export function withoutComments(text: string): string {
  const outside = /\(\*|\\\*[^\n]*|"(?:[^"\\\n]|\\.)*"|[^]/y;
  const inside = /\(\*|\*\)|[^]/y;
  let result = "";
  let depth = 0;
  for (let index = 0; index < text.length;) {
    const pattern = depth === 0 ? outside : inside;
    pattern.lastIndex = index;
    const part = pattern.exec(text)![0];
    index += part.length;
    if (part === "(*") depth += 1;
    else if (part === "*)" && depth > 0) depth -= 1;
    else if (part === "\n" || (depth === 0 && !part.startsWith("\\*"))) result += part;
    if (depth === 0 && part === "*)") result += " ";
  }
  return result;
}
