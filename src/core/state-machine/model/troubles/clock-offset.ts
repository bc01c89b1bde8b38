/**
 * Finds wrong wall clocks by comparing the members. Wall clocks date events and backups, start schedules, and expire
 * tokens. No lease depends on them.
 */

/** With NTP, clocks differ by far less. */
const toleratedOffsetMs = 10_000;

/**
 * Returns how far each clock is ahead of the median of the others. `readings` are relative to any one clock. Of two
 * medians, the nearer one counts, so one wrong clock among three does not make the others look wrong. Without a
 * majority, as with two members, nobody can tell which clock is right, and all have an offset. A single clock has none.
 */
export function clockOffsets<Key>(readings: ReadonlyMap<Key, number>): ReadonlyMap<Key, number> {
  const sorted = [...readings].sort(([, one], [, other]) => one - other);
  const others = sorted.length - 1;
  if (others < 1) return new Map();
  return new Map(
    sorted.map(([key, ms], own) => {
      const offsetTo = (index: number): number => ms - (sorted[index < own ? index : index + 1]?.[1] ?? ms);
      const lower = offsetTo(Math.floor((others - 1) / 2));
      const upper = offsetTo(Math.floor(others / 2));
      return [key, Math.round(Math.abs(lower) < Math.abs(upper) ? lower : upper)];
    }),
  );
}

/** Returns undefined if the offset is tolerable. */
export function clockProblem(offsetMs: number): string | undefined {
  if (Math.abs(offsetMs) < toleratedOffsetMs) return undefined;
  return `its wall clock is ${roughly(Math.abs(offsetMs))} ${offsetMs > 0 ? "ahead of" : "behind"} the other members`;
}

const units = [
  ["days", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
] as const;

/** Rounds, so that the text does not change with each measurement. */
function roughly(ms: number): string {
  const [unit, unitMs] = units.find(([, length]) => ms >= 1.75 * length) ?? ["s", 1_000];
  return `${Math.round(ms / unitMs)} ${unit}`;
}
