// How long a release of Node.js gets security fixes.

/**
 * Returns the last day, as YYYY-MM-DD. Up to 25, a release came every half year, and only even ones had long support.
 */
export function endOfLife(major) {
  if (major >= 26) return `${2003 + major}-04-30`;
  return major % 2 === 0 ? `${2016 + major / 2}-04-30` : `${2014 + (major - 1) / 2}-06-01`;
}

/** Returns the warning for a package that bundles this version, or null. */
export function endOfLifeWarning(version, now) {
  const end = endOfLife(Number.parseInt(version, 10));
  if (now.toISOString().slice(0, 10) <= end) return null;
  return `the package bundles Node.js ${version}, which gets no security fixes since ${end}. Build it with a newer LTS release.`;
}
