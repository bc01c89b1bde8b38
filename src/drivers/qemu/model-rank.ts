/** Ranks processor models. Their number of features misleads: a recent Atom has many, but no AVX. */

/** What programs and distributions require, in rising order: the levels of the x86-64 psABI, and AVX between them. */
const levels: readonly (readonly string[])[] = [
  ["cx16", "lahf-lm", "popcnt", "pni", "sse4.1", "sse4.2", "ssse3"],
  ["avx", "xsave"],
  ["avx2", "bmi1", "bmi2", "f16c", "fma", "abm", "movbe"],
  ["avx512f", "avx512bw", "avx512cd", "avx512dq", "avx512vl"],
];

/** Returns the names, the best first: by the level that a model reaches, and then by its number of features. */
export function rankModels(featuresByModel: ReadonlyMap<string, readonly string[]>): readonly string[] {
  return [...featuresByModel]
    .map(([name, features]) => ({ name, level: levelOf(features), count: features.length }))
    .sort((one, other) => other.level - one.level || other.count - one.count || (one.name < other.name ? 1 : -1))
    .map(({ name }) => name);
}

function levelOf(features: readonly string[]): number {
  const missed = levels.findIndex((level) => !level.every((feature) => features.includes(feature)));
  return missed < 0 ? levels.length : missed;
}
