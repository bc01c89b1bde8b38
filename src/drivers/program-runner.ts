// Runs the program of a service or a task, and writes a file about how it ended, so that this is known even if the
// daemon was not running: only the parent of a process gets its exit code.
//
// `node --input-type=module -` reads this file on stdin in the run directory, both from the sources and from the build.
// So it must be plain JavaScript, without type annotations (default values define the types), and may import only
// modules of Node.
//
//     node --input-type=module - -uuid UUID -name NAME
//
// It reads `program.json`, and writes `up` when the program has run for `calmMs`. The program runs in the session and
// process group of this process; the processes that it has started end with it.

import { spawn } from "node:child_process";
import { existsSync, fchownSync, openSync, readFileSync, renameSync, writeFileSync } from "node:fs";

const {
  argv = [""],
  environment = {},
  cwd = ".",
  calmMs = 0,
  uid = undefined,
  gid = undefined,
} = JSON.parse(readFileSync("program.json", "utf8"));
const [file, ...rest] = argv;
const output = openSync("console.log", "a", 0o600);
// Programs may open /dev/stdout, which needs permission for the file.
if (uid !== undefined) fchownSync(output, uid, gid);

function writeFile(name = "", text = "") {
  writeFileSync(`${name}.new`, text, { mode: 0o600 });
  renameSync(`${name}.new`, name);
}

/** Records how the program ended, then kills the whole process group, including this process. */
function end(code = 0, signal = "") {
  try {
    writeFile(
      "guest-exit.json",
      `${JSON.stringify({ shutdown: "exited", code: signal === "" ? code : null, signal: signal === "" ? null : signal })}\n`,
    );
  } catch {
    process.exit(code); // the disk may be full; the exit code contains nearly the same
  }
  process.kill(-process.pid, "SIGKILL");
}

let signalled = false;
for (const signal of ["SIGTERM", "SIGINT"]) {
  process.on(signal, () => {
    // Forward the signal to the group, once: this process is in the group and gets it again.
    if (!signalled) process.kill(-process.pid, signal);
    signalled = true;
    // After a request to stop, the program gets no further signal: it could take that for "end at once".
    if (!existsSync("asked.json")) setTimeout(() => (signalled = false), 100).unref();
  });
}

// These variables identify the processes of this run, even in another process group: see `endStragglers`. The watchdog
// uses both, so that it does not kill the next run in the same directory.
const env = { ...process.env, ...environment, BLIXARD_RUN: process.cwd(), BLIXARD_RUNNER: String(process.pid) };
const child = spawn(file, rest, { cwd, env, uid, gid, stdio: ["ignore", output, output] });
child.on("spawn", () => setTimeout(() => writeFile("up", `${child.pid}\n`), calmMs));
child.on("error", (error) => {
  // If the directory is missing, the error would name the program instead.
  writeFileSync(output, existsSync(cwd) ? `${error.message}\n` : `there is no directory ${cwd}\n`);
  end(127);
});
child.on("exit", (code, signal) => end(code ?? 0, signal ?? ""));
