/** Recognises by its first bytes what a file is, so that an error can name the cause and the command that helps. */

import { TraceFault } from "../fault.ts";
import { TraceBytes } from "./trace-bytes.ts";

/** A form in which traces and exports cannot be read. */
export interface OtherForm {
  readonly what: string;
  readonly next: string;
}

/** Number of bytes by which a file is recognised. */
export const beginningBytes = 4096;

const unpack = (command: string): string => `Unpack it with \`${command}\`, and name the result.`;
const convert = (command: string): string => `Convert it with \`${command} > NEW\`, and use the new file.`;

/** Patterns for the first bytes in Latin-1. `FILE` stands for the path. */
const otherForms: readonly (OtherForm & { readonly pattern: RegExp })[] = [
  { pattern: /^[^]{257}ustar[\0 ]/, what: "a tar archive", next: unpack("tar -xf FILE") },
  { pattern: /^PK(\x03\x04|\x05\x06)/, what: "a zip archive", next: unpack("unzip FILE") },
  { pattern: /^7z\xbc\xaf/, what: "a 7z archive", next: unpack("7z x FILE") },
  { pattern: /^\xfd7zXZ/, what: "compressed with xz", next: unpack("xz -dk FILE") },
  { pattern: /^\x28\xb5\x2f\xfd/, what: "compressed with zstd", next: unpack("zstd -d FILE") },
  { pattern: /^BZh[1-9]/, what: "compressed with bzip2", next: unpack("bzip2 -dk FILE") },
  { pattern: /^\x1f\x8b/, what: "compressed twice with gzip", next: convert("gzip -dc < FILE | gzip -dc") },
  {
    pattern: /^(\xff\xfe(?!\0\0)|\xfe\xff)/,
    what: "encoded in UTF-16",
    next: convert("iconv -f UTF-16 -t UTF-8 FILE"),
  },
  { pattern: /^version https:\/\/git-lfs/, what: "a pointer of Git LFS", next: "Fetch the file with `git lfs pull`." },
  { pattern: /^\[\s*\{\s*"(group|prevHash)"/, what: "one JSON array", next: convert("jq -c '.[]' FILE") },
  { pattern: /^\{\r?\n\s*"(group|prevHash)"/, what: "indented JSON", next: convert("jq -c . FILE") },
];

const stampFields = ["group", "node", "incarnation", "seq", "clock"];

/** The first bytes of a file, decompressed, without a byte order mark of UTF-8 and empty lines. */
export class FileBeginning {
  readonly #path: string;
  readonly #text: string;

  constructor(path: string, bytes: Buffer = readBeginning(path)) {
    this.#path = path;
    this.#text = bytes.toString("latin1", 0, beginningBytes).replace(/^(\xef\xbb\xbf)?[ \t\r\n]*/, "");
  }

  get otherForm(): OtherForm | undefined {
    const form = otherForms.find(({ pattern }) => pattern.test(this.#text));
    return form && { what: form.what, next: form.next.replace("FILE", () => quoted(this.#path)) };
  }

  /** True also if the export is cut off or damaged. */
  get isExport(): boolean {
    return this.#beginsWith('{"prevHash":') || this.#firstLineHas("prevHash");
  }

  /** True also if the trace is cut off or damaged. */
  get isTrace(): boolean {
    const hasStamp = stampFields.filter((field) => this.#firstLineHas(field)).length >= stampFields.length - 1;
    return !this.isExport && (hasStamp || this.#beginsWith('{"group":"node"'));
  }

  /** True if nothing tells what the file was. A power cut can leave zeros in place of its content. */
  get isBlank(): boolean {
    return /^\0*$/.test(this.#text);
  }

  /** Also true for a file that ends within `text`. */
  #beginsWith(text: string): boolean {
    const common = this.#text.slice(0, text.length).replace(/\0+$/, "");
    return common !== "" && text.startsWith(common);
  }

  #firstLineHas(field: string): boolean {
    return new RegExp(`^[^\\r\\n]*"${field}"\\s*:`).test(this.#text);
  }
}

function readBeginning(path: string): Buffer {
  const file = new TraceBytes(path);
  try {
    return file.fill(Buffer.alloc(beginningBytes));
  } finally {
    file.close();
  }
}

/** Returns the error for a file that is no trace, or undefined if it may be one. */
export function noTraceFault(path: string, firstBytes: Buffer): TraceFault | undefined {
  const beginning = new FileBeginning(path, firstBytes);
  const fault = (what: string, next: string): TraceFault => new TraceFault("TRACE_INVALID", path, 0, what, next);
  const form = beginning.otherForm;
  if (form !== undefined) return fault(`this file is ${form.what}, and cannot be read as a trace`, form.next);
  if (beginning.isTrace || beginning.isBlank) return undefined;
  if (beginning.isExport) {
    const next = `Run \`blixard trace check-export ${quoted(path)} --unpack DIR\`, and name DIR instead.`;
    return fault("this is an export of `trace export --audit`, not the trace of a node", next);
  }
  const next = "Name only traces, or move this file out of their directory.";
  return fault("this file is not a trace: it does not begin with the header of a node, in UTF-8", next);
}

/** Returns the path as a word for a shell. */
export function quoted(path: string): string {
  return /^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
}
