/** Converts between moments and the clocks of a time zone. Days are numbered from 1 January 1970. */

export const minuteMs = 60_000;
export const dayMs = 86_400_000;

/** Node.js knows more abbreviations, with one meaning each: BST is Dhaka, and EST has no summer time. */
const clearAbbreviations = "UTC UCT GMT CET EET MET WET AET CAT EAT HST JST PST PRC ROC ROK".split(" ");

/** Returns why a new schedule cannot have this zone, or null. */
export function zoneProblem(name: string): string | null {
  const zone = TimeZone.find(name);
  if (zone === null) return `there is no time zone ${JSON.stringify(name.slice(0, 80))}`;
  if (!/^[a-z]{3}$/i.test(name) || clearAbbreviations.includes(name.toUpperCase())) return null;
  return `the time zone ${name} is ambiguous: it would be read as ${zone.name}`;
}

export class TimeZone {
  readonly #format: Intl.DateTimeFormat;

  /** Throws a `RangeError` for a name that this machine does not know. */
  constructor(name: string) {
    const fields = { year: "numeric", month: "numeric", timeZoneName: "longOffset" } as const;
    this.#format = new Intl.DateTimeFormat("en-US", { timeZone: name, ...fields });
  }

  /** Returns null for a name that this machine does not know. */
  static find(name: string): TimeZone | null {
    try {
      return new TimeZone(name);
    } catch {
      // `Intl` throws a RangeError for an unknown name.
      return null;
    }
  }

  /** The name of the zone for which an alias stands. */
  get name(): string {
    return this.#format.resolvedOptions().timeZone;
  }

  /** `UTC+02:00` */
  offsetText(timeMs: number): string {
    return this.#part(timeMs, "timeZoneName").replace("GMT", "UTC");
  }

  /** Returns what the clocks show at this moment, as milliseconds since they showed 1970. */
  localMs(timeMs: number): number {
    const offset = this.#part(timeMs, "timeZoneName");
    const [, sign, hours = 0, minutes = 0] = /([+-])(\d+):(\d+)/.exec(offset) ?? [];
    return timeMs + (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * minuteMs;
  }

  /**
   * The inverse of `localMs`. Of a time that the clocks show twice, it returns the first. A time that they skip is
   * read with the former offset, so 02:30 becomes 03:30.
   */
  momentOf(localMs: number): number {
    const [before = 0, after = 0] = [localMs - dayMs, localMs + dayMs].map((ms) => localMs - (this.localMs(ms) - ms));
    return this.localMs(before) === localMs || this.localMs(after) !== localMs ? before : after;
  }

  dayOf(timeMs: number): number {
    return Math.floor(this.localMs(timeMs) / dayMs);
  }

  /** Weeks begin on Monday. Day 0 was a Thursday. */
  weekOf(timeMs: number): number {
    return Math.floor((this.dayOf(timeMs) + 3) / 7);
  }

  monthOf(timeMs: number): number {
    return this.yearOf(timeMs) * 12 + Number(this.#part(timeMs, "month"));
  }

  yearOf(timeMs: number): number {
    return Number(this.#part(timeMs, "year"));
  }

  #part(timeMs: number, wanted: Intl.DateTimeFormatPartTypes): string {
    return this.#format.formatToParts(timeMs).find(({ type }) => type === wanted)?.value ?? "";
  }
}
