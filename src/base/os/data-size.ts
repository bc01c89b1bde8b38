import { holesOfFile } from "./holes.ts";
import { withFile } from "./open-file.ts";

const mebibyte = 2 ** 20;

/** Counts the 1 MiB chunks of a file that may have data: an upper bound for a copy that skips empty chunks. */
export async function dataMibOf(path: string): Promise<number> {
  return withFile(path, "r", async (file) => {
    const { size } = await file.stat();
    const holes = holesOfFile(() => file);
    let count = 0;
    for (let at = await holes.nextData(0); at < size; count += 1)
      at = await holes.nextData((Math.floor(at / mebibyte) + 1) * mebibyte);
    return count;
  });
}
