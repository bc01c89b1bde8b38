import { holesOfFile } from "./holes.ts";
import { withFile } from "./open-file.ts";

const mebibyte = 2 ** 20;

/** Returns how many of the MiB of a file may have data. A copy that leaves out only whole MiB takes no more. */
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
