import { VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { CheckpointPace } from './checkpoint-pace.ts';
import { checkpointLimits } from './limits.ts';

const { paceMs, busyBytesMin, savedBytesMin, writtenBytesMax } = checkpointLimits;
const steady = Array.from({ length: 100 }, () => busyBytesMin);

test.each([
  ['of which few replace others wait for one pace', steady, busyBytesMin - savedBytesMin + 1, 1],
  ['that replace others, but are few, wait for one pace', [busyBytesMin - 1], 0, 1],
  ['that replace others gather until a pace has brought few', [busyBytesMin, busyBytesMin, 1], 0, 3],
  [
    'that go on replacing others gather until it would take too long to apply them again',
    steady,
    busyBytesMin - savedBytesMin,
    writtenBytesMax / busyBytesMin - 1,
  ],
  ['that would take too long to apply again do not wait', [writtenBytesMax], 0, 0],
])('writes %s', (_, bytesOfEachPace, heldBytes, paces) => {
  const time = new VirtualTime();
  const pace = new CheckpointPace(
    time,
    paceMs,
    () => heldBytes,
    () => {},
  );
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

test('a timely commit waits for the end of the pace that it came in, and the next table gathers again', () => {
  const time = new VirtualTime();
  const pace = new CheckpointPace(
    time,
    paceMs,
    () => 0,
    () => {},
  );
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
