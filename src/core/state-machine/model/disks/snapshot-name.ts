/** A snapshot is called NAME, or NAME@WORKER if several workers have one of that name. */

/** Splits the text. It does not check the parts. */
export function splitSnapshotName(text: string): { readonly name: string; readonly worker?: string } {
  const at = text.indexOf("@");
  return at < 0 ? { name: text } : { name: text.slice(0, at), worker: text.slice(at + 1) };
}
