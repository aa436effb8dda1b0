import type { ClusterStatus } from '@flotilla/client';
import { expect, test } from 'vitest';
import { FakeTerminal } from '../../testing/fake-terminal.ts';
import { status } from '../../testing/status.ts';
import { topLines } from './top-text.ts';
import { watchTop } from './watch-top.ts';

/** Returns scripted poll results in order, then aborts. An error is a failed poll. */
function sourceOf(results: readonly (ClusterStatus | Error)[], onPause: () => void = () => {}) {
  const stop = new AbortController();
  let at = 0;
  return {
    signal: stop.signal,
    intervalMs: 1_000,
    lines: topLines,
    isOutputOpen: () => true,
    poll: async () => {
      const result = results[at++] as ClusterStatus | Error;
      if (result instanceof Error) throw result;
      return result;
    },
    pause: async () => {
      onPause();
      if (at === results.length) stop.abort();
    },
  };
}

test('top redraws through an outage and restores the cursor', async () => {
  const terminal = new FakeTerminal();
  const heads: (string | undefined)[] = [];
  const results = [status(), new Error('no leader'), status({ headline: 'Healthy again.' })];
  await watchTop(
    sourceOf(results, () => heads.push(terminal.screen[0])),
    terminal,
  );
  expect(heads).toEqual([
    'Healthy: 3 stores up.',
    'no response from the cluster; showing stale data: no leader',
    'Healthy again.',
  ]);
  expect(terminal.isCursorShown).toBe(true);
});

test('a failed first poll is an error', async () => {
  const terminal = new FakeTerminal();
  await expect(watchTop(sourceOf([new Error('connection refused')]), terminal)).rejects.toThrow(
    'connection refused',
  );
  expect(terminal.writes).toBe(0);
});

test('each status is reported once, until the output closes', async () => {
  const reported: string[] = [];
  const results = [status({ headline: '1' }), new Error('passing'), status({ headline: '2' }), status()];
  const source = { ...sourceOf(results), isOutputOpen: () => reported.length < 2 };
  await watchTop(source, async ({ headline }) => void reported.push(headline));
  expect(reported).toEqual(['1', '2']);
});
