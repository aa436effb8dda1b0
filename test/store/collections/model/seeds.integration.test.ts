import process from 'node:process';
import { afterAll, describe, test } from 'vitest';
import { seedsOf } from '../../../support/seeds.ts';
import { play } from './play.ts';

describe.each(['hash', 'range'] as const)('in the %s layout', (layout) => {
  const events = new Map<string, number>();
  const note = (event: string): void => void events.set(event, (events.get(event) ?? 0) + 1);

  test.each(seedsOf('collection-seeds'))('collections agree with a table (seed %i)', (seed) =>
    play(seed, layout, note),
  );

  afterAll(() => {
    if (process.env.FLOTILLA_SIZE === undefined) return;
    const lines = [...events.keys()]
      .sort()
      .map((event) => `${String(events.get(event)).padStart(8)}  ${event}\n`);
    process.stdout.write(`Events in the ${layout} layout:\n${lines.join('')}`);
  });
});
