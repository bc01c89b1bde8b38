/** Programs and commands of the process driver that run as a user of their own. */

import { existsSync, readFileSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { processDriver } from "../../../src/drivers/process-driver.ts";
import { findProgramUser } from "../../../src/drivers/confinement/program-user.ts";
import { Fixture, forced } from "./fixture.ts";

const fixture = new Fixture("process");
afterAll(() => fixture.end());

const isRoot = userInfo().uid === 0;

test.skipIf(isRoot)("only root can choose the user (needs another user)", async () => {
  await expect(findProgramUser(userInfo().username)).rejects.toThrow("only root can start programs");
});

test.skipIf(!isRoot)("the user must exist, and must not be root (needs root)", async () => {
  await expect(findProgramUser("no-such-user")).rejects.toMatchObject({
    code: "INVALID_CONFIG",
    message: "programs cannot run as user no-such-user: there is no such user",
  });
  await expect(findProgramUser("root")).rejects.toThrow("it is root");
});

describe.skipIf(!isRoot)("programs of another user (needs root)", { timeout: 90_000 }, () => {
  test("a program has the rights of this user, and an empty directory that is deleted with it", async () => {
    const user = await findProgramUser("nobody");
    const script =
      'id -u; id -G; ls -A; echo kept >file; cat file; echo said >>/dev/stdout; pwd; cat "$BLIXARD_RUN/program.json"; true';
    const vm = fixture.vm({ run: { argv: ["sh", "-c", script] } });
    const handle = await processDriver({ user }).start({ spec: vm.spec, uuid: vm.uuid, generation: 1, dir: vm.dir });
    expect(await handle.ended).toMatchObject({ how: "exited", code: 0 });
    const [uid, groups, kept, said, directory = "", refused] = readFileSync(
      join(vm.dir.path, "console.log"),
      "utf8",
    ).split("\n");
    expect([uid, groups, kept, said]).toEqual([`${user.uid}`, `${user.gid}`, "kept", "said"]);
    expect(refused).toContain("Permission denied");
    expect(existsSync(directory)).toBe(false);
  });

  test("a command in a VM has the rights of this user, too", async () => {
    const user = await findProgramUser("nobody");
    const vm = fixture.vm();
    const handle = await processDriver({ user }).start({ spec: vm.spec, uuid: vm.uuid, generation: 1, dir: vm.dir });
    await handle.ready(30_000);
    let output = "";
    for await (const piece of handle.exec(["sh", "-c", "id -u; pwd"], new AbortController().signal))
      if (piece.kind === "stdout") output += piece.data.toString();
    expect(output).toMatch(new RegExp(`^${user.uid}\n/.*${vm.uuid}\n$`));
    await handle.stop(forced);
  });
});
