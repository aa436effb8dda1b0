import { UnavailableError } from '@flotilla/client';
import { expect, test } from 'vitest';
import { polls, type Tolerance, transientFailures } from './poll.ts';

const transient = new UnavailableError('no leader');

/** Polls the script, and returns what was yielded and then the error that ended the polling. */
async function run(script: (number | Error)[], tolerates?: Tolerance): Promise<unknown[]> {
  const seen: unknown[] = [];
  const poll = async (): Promise<number> => {
    const next = script.shift() ?? new Error('end');
    if (next instanceof Error) throw next;
    return next;
  };
  try {
    for await (const { value, error } of polls({ poll }, 0, tolerates))
      seen.push(error ? `stale ${value}` : value);
  } catch (error) {
    seen.push((error as Error).message);
  }
  return seen;
}

test('by default the first failure ends the polling', async () => {
  expect(await run([1, transient, 2])).toEqual([1, 'no leader']);
});

test('only consecutive transient failures count against the limit', async () => {
  expect(await run([transient, 1, transient, 2], transientFailures(1))).toEqual([1, 'stale 1', 2, 'end']);
  expect(await run([1, transient, transient, 2], transientFailures(1))).toEqual([1, 'stale 1', 'no leader']);
});

test.each(['before', 'during'])('an abort %s the wait ends the polling at once', async (when) => {
  const stop = new AbortController();
  const seen: number[] = [];
  for await (const { value } of polls({ poll: async () => 1, signal: stop.signal }, 3_600_000)) {
    seen.push(value);
    if (when === 'before') stop.abort();
    else setImmediate(() => stop.abort());
  }
  expect(seen).toEqual([1]);
});
