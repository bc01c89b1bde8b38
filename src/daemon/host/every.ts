/** Periodic work. Work with the same period runs together, so that an idle daemon wakes up the processor only once. */

interface Round {
  readonly timer: NodeJS.Timeout;
  readonly works: Set<() => void>;
}

/** By period in milliseconds. */
const rounds = new Map<number, Round>();

/** Calls `work` every `periodMs`. The first call may come sooner. Returns a function that ends it. */
export function every(periodMs: number, work: () => void): () => void {
  const round = rounds.get(periodMs) ?? begin(periodMs);
  // The same function may be passed twice.
  const own = (): void => work();
  round.works.add(own);
  return () => {
    if (!round.works.delete(own) || round.works.size > 0) return;
    clearInterval(round.timer);
    rounds.delete(periodMs);
  };
}

function begin(periodMs: number): Round {
  const works = new Set<() => void>();
  const timer = setInterval(() => {
    for (const work of works) work();
  }, periodMs);
  const round = { timer, works };
  rounds.set(periodMs, round);
  return round;
}
