import { expect } from "vitest";
import { openSqliteStorage } from "../../../src/log-store/sqlite.ts";
import { loopWrite } from "./loop-write.ts";

/** Opens `directory` and returns the number of the last write in the log. The rows may lack the last write. */
export async function lastWriteIn(directory: string): Promise<number> {
  const storage = await openSqliteStorage({ directory });
  const [group] = await storage.load();
  await storage.close();
  if (group === undefined) return 0;
  const n = group.hardState.currentTerm;
  expect(group.hardState).toEqual(loopWrite(n).hardState);
  expect(group.entries.at(-1)).toEqual(loopWrite(n).entries?.at(-1));
  const m = group.applied.index / 2;
  expect([n, n - 1]).toContain(m);
  if (m > 0) expect(group.applied).toEqual(loopWrite(m).applied);
  expect(group.rows.find((row) => row.key === "n")?.value ?? "0").toBe(String(m));
  for (let past = Math.max(1, m - 99); past <= m; past += 1) {
    expect(group.rows.find((row) => row.key === `key-${past % 100}`)?.value.startsWith(String(past))).toBe(true);
  }
  return n;
}
