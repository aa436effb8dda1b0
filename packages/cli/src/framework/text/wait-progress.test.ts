import { expect, test } from 'vitest';
import { WaitProgress, type WorkState } from './wait-progress.ts';

const MIB = 1_048_576;

/** Updates once a second, and returns what was written. */
function follow(isTerminal: boolean, seconds: number, stateAt: (second: number) => Partial<WorkState>) {
  const written: string[] = [];
  const write = (text: string): void => void written.push(text);
  let second = 0;
  const output = { showsProgress: isTerminal, progressColumns: 80, draw: write, note: write };
  const progress = new WaitProgress(output, 'shard', () => 1_000 * second);
  for (; second < seconds; second++)
    progress.update({ done: 0, total: 20, share: 0, bytes: 0, ...stateAt(second) });
  progress.clear();
  return { written, progress };
}

const steady = (done: number): Partial<WorkState> => ({ done, share: done / 20, bytes: 30 * done * MIB });

test('a log gets a line every five seconds, and the summary has the mean rate', () => {
  const { written, progress } = follow(false, 12, steady);
  expect(written).toEqual([
    '25 %  5 of 20 shards  30 MiB/s  15 s left',
    '50 %  10 of 20 shards  30 MiB/s  10 s left',
  ]);
  expect(progress.summary(20, 600 * MIB)).toBe('20 shards (600 MiB) in 12 s, 50 MiB/s');
  expect(progress.summary(1)).toBe('1 shard in 12 s');
});

test('a terminal gets one bar that is redrawn and finally erased', () => {
  const { written } = follow(true, 11, steady);
  expect(written.slice(-2)).toEqual([
    '\r\x1b[K[==============>               ] 50 %  10 of 20 shards  30 MiB/s  10 s left',
    '\r\x1b[K',
  ]);
  expect(written.join('')).not.toContain('\n');
});

test('the estimate ignores work that was done before the command started', () => {
  const { written } = follow(false, 6, (second) => ({ done: 10 + second, share: (10 + second) / 20 }));
  expect(written).toEqual(['75 %  15 of 20 shards  60 shards/min  5.0 s left']);
});

test('a stall names its cause once, and has no estimate after a while', () => {
  const { written } = follow(false, 41, (second) => ({
    ...steady(Math.min(second, 7)),
    obstacle: second < 7 ? 'queued' : 'group 3 has no leader',
  }));
  expect(written.filter((line) => !line.includes('%'))).toEqual(['group 3 has no leader']);
  expect(written.at(-1)).toBe('35 %  7 of 20 shards  time left unknown');
});
