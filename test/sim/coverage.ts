const SEEDS = { min: 3, max: 30 };

/**
 * Runs consecutive seeds until each named counter was above zero in one of them, and returns the names that never were.
 * Fixed seeds would stop covering an event whenever the simulator changes.
 */
export function uncovered<Name extends string>(
  firstSeed: number,
  names: readonly Name[],
  run: (seed: number) => Partial<Record<Name, number>> | undefined,
): Name[] {
  let missing = [...names];
  for (let at = 0; at < SEEDS.min || (missing.length > 0 && at < SEEDS.max); at++) {
    const counts = run(firstSeed + at);
    missing = missing.filter((name) => (counts?.[name] ?? 0) === 0);
  }
  return missing;
}
