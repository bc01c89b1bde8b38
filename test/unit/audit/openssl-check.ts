import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { blocksIn } from "../../manual.ts";

/** Runs the commands of the manual that check an export with OpenSSL alone. */
export function checkWithOpenssl(
  path: string,
  signer: string,
): { readonly isAccepted: boolean; readonly output: string } {
  const script = blocksIn("docs/reference/exports.md", "sh").join("\n");
  const cwd = mkdtempSync(join(tmpdir(), "blixard-openssl-"));
  try {
    const env = { ...process.env, EXPORT: path, SIGNER: signer };
    const { status, stdout, stderr } = spawnSync("sh", ["-c", script], { cwd, env, encoding: "utf8" });
    return { isAccepted: status === 0, output: stdout + stderr };
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
