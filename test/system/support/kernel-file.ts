/** Adds the signatures of a Linux kernel to `content`, for tests that import a kernel but never boot it. */
export function kernelOf(content: Buffer): Buffer {
  content.write("\x55\xaa", 0x1fe, "latin1");
  content.write("HdrS", 0x202, "latin1");
  return content;
}
