/** A small guest with the kernel of Debian that runs commands for a test: for features that the host's kernel lacks. */

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { emulationArguments } from "../../../src/drivers/qemu/accelerator.ts";
import { cpioArchive, type CpioEntry } from "../../../src/drivers/qemu/guests/cpio-archive.ts";
import { findKernel } from "../../../src/drivers/qemu/guests/guest-image.ts";
import {
  findModule,
  moduleName,
  readModule,
  withDependencies,
} from "../../../src/drivers/qemu/guests/kernel-modules.ts";

/** Each line of the console is a script in base64. The answer is a line with its status and its two outputs. */
const init = `#!/bin/busybox sh
export PATH=/sbin:/bin
/bin/busybox --install -s /bin
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
for module in /modules/*; do insmod $module; done
stty raw -echo
echo; echo "answer:0::"
while read -r line; do
  echo "$line" | base64 -d >/script
  sh /script </dev/null >/out 2>/err
  echo "answer:$?:$(base64 -w0 /out):$(base64 -w0 /err)"
done
`;

export class KernelGuest {
  readonly #qemu: ChildProcess;
  readonly #lines: AsyncIterator<string>;
  #last: Promise<unknown>;

  private constructor(qemu: ChildProcess) {
    this.#qemu = qemu;
    this.#lines = createInterface({ input: qemu.stdout! })[Symbol.asyncIterator]();
    this.#last = this.#answer();
  }

  /** `programs` are copied to /sbin. `modules` are paths such as `net/ipv4/esp4`; the kernel may have some built in. */
  static async boot(directory: string, programs: readonly string[], modules: readonly string[]): Promise<KernelGuest> {
    const kernel = await findKernel("/boot");
    const initrd = join(directory, "initrd");
    writeFileSync(initrd, archiveOf([...programFiles(programs), ...(await moduleFiles(kernel, modules))]));
    const options = ["console=ttyS0", "reboot=t", "panic=-1", "loglevel=1", ...(await emulationArguments())];
    const machine = "-M microvm,accel=tcg,acpi=on,rtc=on -cpu max -m 256M -nodefaults -display none -no-reboot";
    const words = [...machine.split(" "), "-serial", "stdio", "-kernel", kernel, "-initrd", initrd];
    const qemu = spawn("qemu-system-x86_64", [...words, "-append", options.join(" ")], { stdio: "pipe" });
    return new KernelGuest(qemu);
  }

  /** Returns the output of a script. Throws its first complaint if it fails. */
  shell(script: string): Promise<string> {
    const done = this.#last.then(() => {
      this.#qemu.stdin!.write(`${Buffer.from(script).toString("base64")}\n`);
      return this.#answer();
    });
    this.#last = done.catch(() => undefined);
    return done;
  }

  async end(): Promise<void> {
    if (this.#qemu.kill("SIGKILL")) await once(this.#qemu, "exit");
  }

  async #answer(): Promise<string> {
    for (let line = await this.#lines.next(); line.done !== true; line = await this.#lines.next()) {
      const [word, status, ...outputs] = line.value.trim().split(":");
      if (word !== "answer") continue;
      const [out = "", err = ""] = outputs.map((text) => Buffer.from(text, "base64").toString());
      if (status !== "0") throw new Error(err.split("\n")[0] || `the script has failed: ${out}`);
      return out;
    }
    throw new Error("the guest has ended");
  }
}

type File = readonly [path: string, content: Buffer];

function programFiles(programs: readonly string[]): readonly File[] {
  const output = (script: string): string => execFileSync("sh", ["-c", script], { encoding: "utf8" }).trim();
  return ["busybox", ...programs].flatMap((name) => {
    const path = output(`command -v ${name}`);
    const libraries = output(`ldd ${path} 2>/dev/null || true`).match(/\/\S+/g) ?? [];
    const own: File = [`${name === "busybox" ? "bin" : "sbin"}/${name}`, readFileSync(path)];
    return [own, ...libraries.map((library): File => [library.slice(1), readFileSync(library)])];
  });
}

async function moduleFiles(kernel: string, modules: readonly string[]): Promise<readonly File[]> {
  const root = join("/lib/modules", basename(kernel).replace("vmlinuz-", ""));
  const wanted = modules.flatMap((module) => findModule(root, module) ?? []);
  const paths = await withDependencies(root, wanted);
  return Promise.all(
    paths.map(async (path, at) => [`modules/${100 + at}-${moduleName(path)}`, await readModule(path)]),
  );
}

function archiveOf(others: readonly File[]): Buffer {
  const files = new Map([["init", Buffer.from(init)], ...others]);
  const above = (path: string): string[] => (dirname(path) === "." ? [] : [...above(dirname(path)), dirname(path)]);
  const directories = new Set(["proc", "sys", "dev", "run", "var", "var/run", ...[...files.keys()].flatMap(above)]);
  return cpioArchive([
    ...[...directories].map((path): CpioEntry => ({ kind: "directory", path })),
    ...[...files].map(([path, content]): CpioEntry => ({ kind: "file", path, executable: true, content })),
  ]);
}
