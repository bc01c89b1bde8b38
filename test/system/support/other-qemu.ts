/** The QEMU of the root file system in BLIXARD_OTHER_ROOT, for tests with two releases. */

import { execFileSync } from "node:child_process";

const root = process.env["BLIXARD_OTHER_ROOT"] ?? "";
const system = "qemu-system-x86_64";

/** A program of the other root, with the libraries, modules and firmware of that root. */
export function otherQemu(program = system): readonly string[] {
  const libraries = `${root}/usr/lib/x86_64-linux-gnu`;
  const firmware = ["qemu", "seabios"].flatMap((directory) => ["-L", `${root}/usr/share/${directory}`]);
  const loader = [`${libraries}/ld-linux-x86-64.so.2`, "--library-path", libraries];
  const command = ["env", `QEMU_MODULE_DIR=${libraries}/qemu`, ...loader, `${root}/usr/bin/${program}`];
  return program === system ? [...command, ...firmware] : command;
}

export function missingRoot(): string | null {
  if (root === "") return "BLIXARD_OTHER_ROOT does not name a root file system with another QEMU";
  const [here, there] = [[system], otherQemu()].map(([file = "", ...argv]) => {
    const text = execFileSync(file, [...argv, "--version"], { encoding: "utf8" });
    return /version (\d+\.\d+)/.exec(text)?.[1];
  });
  return here === there ? `${root} has the same release of QEMU as this machine` : null;
}
