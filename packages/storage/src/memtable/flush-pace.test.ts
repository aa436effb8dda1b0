import { VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { flushLimits } from '../limits.ts';
import { FlushPace } from './flush-pace.ts';

const { paceMs, busyBytesMin, writtenBytesMax } = flushLimits;
const steady = Array.from({ length: 100 }, () => busyBytesMin);

test.each([
  ['at a low rate wait for one interval', [busyBytesMin - 1], 1],
  ['are deferred until an interval has little traffic', [busyBytesMin, busyBytesMin, 1], 3],
  ['at a high rate are deferred until the replay limit', steady, writtenBytesMax / busyBytesMin - 1],
  ['that reach the replay limit do not wait', [writtenBytesMax], 0],
])('writes %s', (_, bytesOfEachPace, paces) => {
  const time = new VirtualTime();
  const pace = new FlushPace(time, paceMs, () => {});
  pace.begun();
  let waited = 0;
  for (const bytes of bytesOfEachPace) {
    pace.committed(bytes, 'relaxed');
    if (pace.isDue) break;
    time.advance(paceMs);
    waited++;
    if (pace.isDue) break;
  }
  expect([pace.isDue, waited]).toEqual([true, paces]);
});

test('a timely commit is due at the end of its interval, and the next memtable is deferred again', () => {
  const time = new VirtualTime();
  const pace = new FlushPace(time, paceMs, () => {});
  const dues = (['timely', 'relaxed'] as const).flatMap((urgency) => {
    pace.begun();
    pace.committed(1, urgency);
    pace.committed(busyBytesMin, 'relaxed');
    const atOnce = pace.isDue;
    time.advance(paceMs);
    return [atOnce, pace.isDue];
  });
  expect(dues).toEqual([false, true, false, false]);
});
