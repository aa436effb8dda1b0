import { expect, test } from 'vitest';
import { FakeTerminal } from '../testing/fake-terminal.ts';
import { status } from '../testing/status.ts';
import type { StatusInput } from '../text/status.ts';
import { watchTop } from './watch.ts';

/** Returns scripted poll results in order, then aborts. An error is a failed poll. */
function sourceOf(answers: readonly (StatusInput | Error)[], onPause: () => void = () => {}) {
  const stop = new AbortController();
  let at = 0;
  return {
    signal: stop.signal,
    isRead: () => true,
    poll: async () => {
      const answer = answers[at++] as StatusInput | Error;
      if (answer instanceof Error) throw answer;
      return answer;
    },
    pause: async () => {
      onPause();
      if (at === answers.length) stop.abort();
    },
  };
}

test('top redraws through an outage and restores the cursor', async () => {
  const terminal = new FakeTerminal();
  const heads: (string | undefined)[] = [];
  const answers = [status(), new Error('no leader'), status({ headline: 'Healthy again.' })];
  await watchTop(
    sourceOf(answers, () => heads.push(terminal.screen[0])),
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
  const told: string[] = [];
  const answers = [status({ headline: '1' }), new Error('passing'), status({ headline: '2' }), status()];
  const source = { ...sourceOf(answers), isRead: () => told.length < 2 };
  await watchTop(source, async ({ headline }) => void told.push(headline));
  expect(told).toEqual(['1', '2']);
});
