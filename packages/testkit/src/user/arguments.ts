import { checkOptions, UsageError } from '@flotilla/base';

export function wholeNumber(what: string, given: number, least: number, most: number): number {
  if (Number.isSafeInteger(given) && given >= least && given <= most) return given;
  throw new UsageError(`${what} must be a whole number from ${least} to ${most}, not ${given}`);
}

/** The directions that a partition cuts, and its description. A single side is isolated from the other `servers`. */
export function partitionOf(
  sides: readonly (readonly string[])[],
  servers: readonly string[],
): { readonly directions: readonly string[]; readonly words: string } {
  const named = sides.flat();
  const twice = named.find((name, at) => named.indexOf(name) !== at);
  if (twice !== undefined) throw new UsageError(`${twice} cannot be on two sides of one partition`);
  if (named.length === 0) throw new UsageError('a partition needs names on at least one side');
  const all = sides.length > 1 ? sides : [named, servers.filter((server) => !named.includes(server))];
  const directions = all.flatMap((from, at) =>
    all.flatMap((to, other) =>
      at === other ? [] : from.flatMap((left) => to.map((right) => `${left}>${right}`)),
    ),
  );
  return { directions, words: all.map((side) => side.join(' ')).join(' | ') };
}

const WITHIN_MS = 60_000;

/** Returns the time limit in the options of `run`. */
export function withinMsOf(options: { readonly withinMs?: number }): number {
  checkOptions('run', options, { options: { withinMs: 'value' } });
  return wholeNumber('withinMs', options.withinMs ?? WITHIN_MS, 1, 1e9);
}
