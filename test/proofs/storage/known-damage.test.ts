/** Missing, torn and changed files and rows are noticed, and the error says what to do. */

import { readdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { Connection } from "../../../src/log-store/disk/connection.ts";
import { openSqliteStorage } from "../../../src/log-store/sqlite.ts";
import { DamagedCopies, flip, read, segment } from "../../unit/log-store/damaged-copies.ts";
import { loopWrite } from "../../unit/log-store/loop-write.ts";

let copies: DamagedCopies;
beforeAll(async () => void (copies = await DamagedCopies.make()));
afterAll(() => copies.remove());

describe("damage", () => {
  it("by a torn end of the log loses only entries that were not acknowledged", async () => {
    const outcome = await copies.readAfter(copies.crashed, (copy) => {
      truncateSync(join(copy, segment), copies.segmentEnd - 100);
      writeFileSync(join(copy, "mark"), copies.markBefore);
    });
    expect(outcome).toMatchObject({ groups: [{ hardState: { currentTerm: 60 } }, { hardState: { currentTerm: 60 } }] });
  });

  it("is noticed if the last record is missing, and again at the next start", async () => {
    const copy = copies.copyOf(copies.crashed);
    truncateSync(join(copy, segment), copies.segmentEnd - 100);
    for (const start of ["first", "second"])
      await expect(read(copy), start).rejects.toMatchObject({
        code: "DATABASE_DAMAGED",
        message: expect.stringMatching(/write 62, and write 63 was acknowledged/),
      });
    rmSync(copy, { recursive: true });
  });

  it("is noticed if a segment of the log or its beginning is missing", async () => {
    expect(await copies.readAfter(copies.crashed, (copy) => rmSync(join(copy, segment)))).toBe("DATABASE_DAMAGED");
    expect(await copies.readAfter(copies.crashed, (copy) => flip(join(copy, segment), 3))).toBe("DATABASE_DAMAGED");
  });

  it("of one slot of the mark is harmless, and of both slots is noticed", async () => {
    for (let bit = 0; bit < 26 * 8; bit += 1)
      copies.classify(await copies.readAfter(copies.crashed, (copy) => flip(join(copy, "mark"), bit)));
    const outcome = await copies.readAfter(copies.crashed, (copy) => {
      flip(join(copy, "mark"), 8);
      flip(join(copy, "mark"), 4096 * 8 + 8);
    });
    expect(outcome).toBe("DATABASE_DAMAGED");
    expect(await copies.readAfter(copies.crashed, (copy) => rmSync(join(copy, "mark")))).toBe("DATABASE_DAMAGED");
  });

  it("by missing, changed or exchanged rows, runs and records is noticed", async () => {
    const harms = [
      "DELETE FROM rows WHERE grp = 'g' AND key = 'key-7'",
      "UPDATE rows SET value = '8' WHERE grp = 'g' AND key = 'n'",
      ...["tbl", "key", "value"].map(
        (column) => `UPDATE rows SET ${column} = CAST(${column} AS BLOB) WHERE grp = 'g' AND key = 'key-7'`,
      ),
      "UPDATE rows SET key = 'key-x' WHERE grp = 'g' AND key = 'key-7'",
      "INSERT INTO rows SELECT 'h', tbl, 'new', value, sum, generation FROM rows WHERE grp = 'g' AND key = 'key-7'",
      "DELETE FROM state WHERE grp = 'h'",
      "UPDATE state SET value = (SELECT value FROM state WHERE grp = 'g'), sum = (SELECT sum FROM state WHERE grp = 'g') WHERE grp = 'h'",
      "UPDATE state SET value = replace(value, '\"index\":120', '\"index\":119') WHERE grp = 'g'",
      "CREATE TABLE more (x)",
    ];
    for (const harm of harms) {
      const outcome = await copies.readAfter(copies.clean, async (copy) => {
        const connection = await Connection.open(join(copy, "blixard.db"), "write", 0);
        await connection.exec(harm);
        await connection.close();
      });
      expect(outcome, harm).toBe("DATABASE_DAMAGED");
    }
  });

  it("is reported with group, table and row, and with what to do", async () => {
    const copy = copies.copyOf(copies.clean);
    const connection = await Connection.open(join(copy, "blixard.db"), "write", 0);
    await connection.exec("UPDATE rows SET value = '8' WHERE grp = 'g' AND key = 'n'");
    await connection.close();
    const storage = await openSqliteStorage({ directory: copy });
    const failure: unknown = await storage.load().catch((error: unknown) => error);
    expect(failure).toMatchObject({
      code: "DATABASE_DAMAGED",
      place: { group: "g", next: expect.stringContaining("Restore") },
    });
    expect(String(failure)).toContain("group g, table kv, row n");
    await expect(storage.write([loopWrite(62)])).rejects.toBe(failure);
    await storage.close();
  });

  it("is noticed when a snapshot is read", async () => {
    const copy = copies.copyOf(copies.clean);
    const storage = await openSqliteStorage({ directory: copy });
    await storage.load();
    const connection = await Connection.open(join(copy, "blixard.db"), "write", 0);
    await connection.exec(
      "DELETE FROM rows WHERE grp = 'h' AND key = 'key-7'; UPDATE rows SET value = '8' WHERE grp = 'g' AND key = 'n'",
    );
    await connection.close();
    for (const group of ["g", "h"]) {
      const reader = await storage.openSnapshot(group);
      await expect(
        (async () => {
          while ((await reader.next(1000)).length > 0);
        })(),
      ).rejects.toMatchObject({ code: "DATABASE_DAMAGED" });
      await reader.close();
    }
    await storage.close();
  });

  it("leaves no unknown files", () => {
    expect(readdirSync(copies.clean).sort()).toEqual(["blixard.db", "lock", "log", "mark", "reserve", "rows"]);
  });
});
