/**
 * A process that writes until it is killed or until its disk fails: `tsx store-in-a-loop.ts DIRECTORY [gathers]`. Write
 * n appends the entries 2n − 1 and 2n, and sets term, row and applied index to n. It prints n when the write is
 * acknowledged, and the first failure.
 */

import { writeSync } from "node:fs";

import { UserError } from "../../../src/base/errors.ts";
import { openSqliteStorage } from "../../../src/log-store/sqlite.ts";
import { catchUp, loopWrite } from "./loop-write.ts";

const [, , directory = "", gathers] = process.argv;
const storage = await openSqliteStorage({ directory, ...(gathers === "gathers" ? { fileBytes: 0 } : {}) });
const last = await catchUp(storage);
const print = (line: string): unknown => writeSync(1, `${line}\n`);

print("ready");
for (let n = last + 1; ; n += 1) {
  try {
    await storage.write([loopWrite(n)]);
    print(String(n));
  } catch (error) {
    const again = await storage.write([loopWrite(n + 1)]).catch((second: unknown) => second);
    print(
      `failed ${error instanceof UserError ? error.code : String(error)} ${again === error ? "finally" : "and went on"}`,
    );
    break;
  }
}
await storage.close();
