/** Tests of running guests: pause, resume, and commands. */

import { expect, test } from "vitest";

import { readConsole } from "../../../src/drivers/guests/console-log.ts";
import type { GuestInput, VmHandle } from "../../../src/drivers/driver.ts";
import { sampleBytes } from "../../seeds.ts";
import { adopt, bootMs, type Fixture, forced, graceful, start, until } from "./fixture.ts";

export function describePause(fixture: Fixture): void {
  test("a VM can be paused, resumed by the next daemon, and stopped while it is paused", async () => {
    const vm = fixture.vm();
    const first = await start(fixture.driver(), vm);
    await first.ready(bootMs);
    await first.pause(bootMs);
    await first.pause(bootMs);
    expect(await first.status(5_000)).toBe("paused");
    first.close();
    const second = await adopt(fixture.driver(), vm);
    expect(await second.status(5_000)).toBe("paused");
    await second.resume(bootMs);
    await second.resume(bootMs);
    expect(await second.status(5_000)).toBe("running");
    expect(second.identity).toEqual(first.identity);
    expect(second.launchedMs).toBe(first.launchedMs);
    await second.pause(bootMs);
    expect(await second.stop(graceful)).toMatchObject({ how: "host-stop" });
    await expect(second.pause(200)).rejects.toMatchObject({ code: "DRIVER_FAILED" });
  });
}

export function describeExec(fixture: Fixture): void {
  test("commands in the guest get their arguments and stdin, return stdout, stderr and exit code, and can be aborted", async () => {
    const vm = fixture.vm();
    const handle = await start(fixture.driver(), vm);
    await handle.ready(bootMs);
    const odd = ["a b", "", "'$HOME;#", "two\nlines\n", "ü"];
    const [echo, failed] = await Promise.all([
      exec(handle, ["sh", "-c", 'for i in "$@"; do echo "[$i]"; done; cat', "sh", ...odd]),
      exec(handle, ["sh", "-c", "echo told >&2; echo said; exit 7"]),
    ]);
    expect(echo).toEqual({ stdout: odd.map((it) => `[${it}]\n`).join(""), stderr: "", code: 0 });
    expect(failed).toEqual({ stdout: "said\n", stderr: "told\n", code: 7 });
    expect((await exec(handle, ["sh", "-c", "kill -9 $$"])).code).toBe(137);
    expect((await exec(handle, ["/no/such/program"])).code).toBe(127);
    expect((await exec(handle, ["sh", "-c", "head -c 60000 /dev/zero | tr '\\0' x"])).stdout).toBe("x".repeat(60_000));
    const bytes = sampleBytes(100_000);
    const [through, unread, none] = await Promise.all([
      exec(handle, ["sh", "-c", "base64; exit 3"], undefined, inputOf(bytes)),
      exec(
        handle,
        ["sh", "-c", "head -c 5; exec <&-; echo; exit 4"],
        undefined,
        inputOf(Buffer.alloc(300_000, "abcde")),
      ),
      exec(handle, ["wc", "-c"], undefined, inputOf(Buffer.alloc(0))),
    ]);
    expect({ ...through, stdout: Buffer.from(through.stdout, "base64").equals(bytes) }).toEqual({
      stdout: true,
      stderr: "",
      code: 3,
    });
    expect(unread).toMatchObject({ stdout: "abcde\n", code: 4 });
    expect(none).toMatchObject({ stdout: expect.stringMatching(/^\s*0\n$/), code: 0 });
    await expect(exec(handle, ["x".repeat(70_000)])).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });

    if (vm.spec.driver === "qemu") {
      // Enter starts a shell. Its output appears in the console like any other.
      await handle.type(Buffer.from("\n"));
      await until(async () => (await readConsole(vm.dir)).text.includes("# "), bootMs, "a shell prompts");
      await handle.type(Buffer.from("echo $((40 + 2)) ü\n"));
      await until(async () => /^42 ü\r?$/m.test((await readConsole(vm.dir)).text), bootMs, "it answers");
    } else {
      await expect(handle.type(Buffer.from("x"))).rejects.toMatchObject({ code: "WRONG_STATE" });
    }

    const late = new AbortController();
    const seconds = `${600 + (handle.identity.pid % 100)}.5`;
    const sleeping = (): Promise<string> =>
      exec(handle, ["sh", "-c", "cat /proc/[0-9]*/cmdline | tr '\\0' ' '"]).then(({ stdout }) => stdout);
    const slow = exec(handle, ["sh", "-c", `echo begun; sleep ${seconds}; true`], late.signal);
    await until(async () => (await sleeping()).includes(`sleep ${seconds}`), bootMs, "the command runs");
    late.abort();
    await expect(slow).rejects.toThrow();
    await until(async () => !(await sleeping()).includes(`sleep ${seconds}`), bootMs, "the command was ended");

    handle.close();
    const adopted = await adopt(fixture.driver(), vm);
    expect(await exec(adopted, ["echo", "again"])).toMatchObject({ stdout: "again\n", code: 0 });
    const cut = exec(adopted, ["sleep", "600"]);
    await Promise.all([expect(cut).rejects.toMatchObject({ code: "OUTCOME_UNKNOWN" }), adopted.stop(forced)]);
  });
}

/** Splits the input into pieces of 16 KiB, as the daemon does. */
function inputOf(bytes: Buffer): GuestInput {
  let at = 0;
  return { next: async () => (at >= bytes.length ? null : bytes.subarray(at, (at += 16 * 1024))) };
}

async function exec(
  handle: VmHandle,
  argv: readonly string[],
  signal = new AbortController().signal,
  input?: GuestInput,
) {
  const result = { stdout: [] as Buffer[], stderr: [] as Buffer[], code: -1 };
  for await (const piece of handle.exec(argv, signal, input)) {
    if (piece.kind === "exit") result.code = piece.code;
    else result[piece.kind].push(piece.data);
  }
  return {
    stdout: Buffer.concat(result.stdout).toString(),
    stderr: Buffer.concat(result.stderr).toString(),
    code: result.code,
  };
}

/** A driver that cannot pause must report this, and the VM must continue. */
export function describeNoPause(fixture: Fixture): void {
  test("a pause is refused, and the VM continues", async () => {
    const handle = await start(fixture.driver(), fixture.vm());
    await handle.ready(bootMs);
    await expect(handle.pause(200)).rejects.toMatchObject({ code: "DRIVER_FAILED" });
    expect(await handle.status(5_000)).toBe("running");
    await handle.stop(forced);
  });
}
