/**
 * Makes the numbers of a trace fit the integers of TLC, which have 32 bits. A clock passes that limit after 25 days.
 *
 * The specification uses clocks and indices only in comparisons of the form `a >= b + d`, where `d` is a duration or a
 * count from the trace, or a small constant. So a range of values that no line has can be made shorter, as long as it
 * stays longer than every `d`. All comparisons keep their results, and so does the verdict.
 *
 *     trace    0 ▪▪▪────────────────────────────▪▪▪▪▪──▪▪────────────▪
 *     export   0 ▪▪▪────▪▪▪▪▪──▪▪────▪
 */

/** The largest integer of TLC. */
export const largestInteger = 2 ** 31 - 1;

/** Values are moved in blocks of this size. */
const blockSize = 1024;

type Fields = Readonly<Record<string, unknown>>;

/** Maps values that the specification compares with each other to smaller numbers in the same order. */
class Scale {
  readonly #limit: number;
  /** The blocks with a value. Variables begin with 0. */
  readonly #blocks = new Set([0]);
  #largest = 0;
  #positions: ReadonlyMap<number, number> | undefined;

  /** Values up to `limit` need no change. */
  constructor(limit: number) {
    this.#limit = limit;
  }

  get isTooLarge(): boolean {
    return this.#largest > this.#limit;
  }

  add(value: number): void {
    this.#blocks.add(Math.floor(value / blockSize));
    this.#largest = Math.max(this.#largest, value);
  }

  /** Returns the reduced value. Differences up to `reach` are preserved, and larger ones stay above `reach`. */
  small(value: number, reach: number): number {
    if (!this.isTooLarge) return value;
    this.#positions ??= this.#positionsFor(Math.ceil(reach / blockSize) + 2);
    return (this.#positions.get(Math.floor(value / blockSize)) as number) * blockSize + (value % blockSize);
  }

  #positionsFor(longestStep: number): ReadonlyMap<number, number> {
    const blocks = [...this.#blocks].sort((one, other) => one - other);
    let position = 0;
    return new Map(
      blocks.map((block, at) => [block, (position += Math.min(longestStep, block - (blocks[at - 1] ?? 0)))]),
    );
  }
}

type Kind = "daemon clock" | "machine clock" | "round" | "index";

/**
 * The values above which numbers are reduced. A clock needs headroom for the durations that are added to it. The limit
 * for indices is much lower, because TLC stores every log entry, also those before the first line.
 */
const limits: Readonly<Record<Kind, number>> = {
  "daemon clock": 2 ** 30,
  "machine clock": 2 ** 30,
  round: 2 ** 30,
  index: 2 ** 20,
};

/** More than `Remembered` and `PromoteLag`, the constants that the specification adds to indices. */
const indexMargin = 2048;

const daemonClocks = new Set(["localMs", "heardMs", "promisedMs", "sentMs", "ledMs", "renewedMs"]);
/** Leases, moves, copies and batches are named by indices. A generation may be the epoch of a lease. */
const indices = /index|since|^(?:leaderCommit|epoch|generation|seen|move|batch|batchesUpTo|pending|parted|opened)$/i;
/** Durations that were measured. The specification only compares them with settings. */
const measured = new Set(["silentMs", "waitedMs"]);
/** The specification does not read these. */
const stamps = new Set(["seq", "clock"]);

function kindOf(field: string): Kind | undefined {
  if (daemonClocks.has(field)) return "daemon clock";
  if (field === "atMs" || field === "askedMs" || field === "untilMs") return "machine clock";
  if (field === "round") return "round";
  return indices.test(field) ? "index" : undefined;
}

export class SmallNumbers {
  readonly #scales = new Map<string, Scale>();
  /** The largest `d` of each kind. */
  readonly #reach: Record<Kind, number> = { "daemon clock": 0, "machine clock": 0, round: 1, index: indexMargin };
  /** Whether `small` has changed a number. */
  hasChanged = false;

  /** Must get all lines before the first call of `small`. */
  add(line: Fields): void {
    let entries = 0;
    withNumbers(line, "", (value, field) => {
      if (field === "electionTimeoutMs" || field === "promiseMs" || field === "failoverAfterMs")
        this.#extend("daemon clock", value);
      if (field === "timeoutMs" || field === "leaseMs") this.#extend("machine clock", value);
      if (field === "count") this.#extend("index", indexMargin + (entries += value));
      const kind = kindOf(field);
      if (kind !== undefined) this.#scaleOf(kind, line).add(value);
      return value;
    });
  }

  /** Returns the line with numbers that fit. A number that nothing reads becomes a text. */
  small(line: Fields): unknown {
    return withNumbers(line, "", (value, field) => {
      const small = this.#small(value, field, line);
      this.hasChanged ||= small !== value;
      return small;
    });
  }

  #small(value: number, field: string, line: Fields): number | string {
    if (stamps.has(field)) return value > largestInteger ? String(value) : value;
    if (measured.has(field)) return Math.min(value, largestInteger);
    const kind = kindOf(field);
    return kind === undefined ? value : this.#scaleOf(kind, line).small(value, this.#reach[kind]);
  }

  #extend(kind: Kind, reach: number): void {
    this.#reach[kind] = Math.max(this.#reach[kind], reach);
  }

  #scaleOf(kind: Kind, { node, group, uuid }: Fields): Scale {
    // Each task has its own time scale, because its time is compared only with its own start. All groups share the
    // scale of indices, because lines about shards name the indices of other groups.
    const owners = { "daemon clock": [node], "machine clock": [node, uuid], round: [group], index: [] };
    const key = [kind, ...owners[kind]].join(" ");
    let scale = this.#scales.get(key);
    if (scale === undefined) this.#scales.set(key, (scale = new Scale(limits[kind])));
    return scale;
  }
}

/** Returns `json` with each number replaced. The items of a list belong to its field. */
function withNumbers(json: unknown, field: string, replace: (value: number, field: string) => unknown): unknown {
  if (typeof json === "number") return replace(json, field);
  if (Array.isArray(json)) return json.map((item) => withNumbers(item, field, replace));
  if (typeof json !== "object" || json === null) return json;
  return Object.fromEntries(Object.entries(json).map(([name, value]) => [name, withNumbers(value, name, replace)]));
}
