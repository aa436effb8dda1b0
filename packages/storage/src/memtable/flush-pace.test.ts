import { VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { checkpointLimits } from '../limits.ts';
import { CheckpointPace, type PacedTable } from './checkpoint-pace.ts';

const { paceMs, busyBytesMin, savedBytesMin, writtenBytesMax } = checkpointLimits;
const steady = Array.from({ length: 100 }, () => busyBytesMin);

function tableOf(bytes: number): PacedTable {
  return { bytes: () => bytes, isSharingPages: () => false, writtenBytesMax: () => writtenBytesMax };
}

test.each([
  ['with few overwrites wait for one interval', steady, busyBytesMin - savedBytesMin + 1, 1],
  ['with overwrites at a low rate wait for one interval', [busyBytesMin - 1], 0, 1],
  [
    'with overwrites are deferred until an interval has little traffic',
    [busyBytesMin, busyBytesMin, 1],
    0,
    3,
  ],
  [
    'with continuous overwrites are deferred until the replay limit',
    steady,
    busyBytesMin - savedBytesMin,
    writtenBytesMax / busyBytesMin - 1,
  ],
  ['that reach the replay limit do not wait', [writtenBytesMax], 0, 0],
])('writes %s', (_, bytesOfEachPace, heldBytes, paces) => {
  const time = new VirtualTime();
  const pace = new CheckpointPace(time, paceMs, tableOf(heldBytes), () => {});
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
  const pace = new CheckpointPace(time, paceMs, tableOf(0), () => {});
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
