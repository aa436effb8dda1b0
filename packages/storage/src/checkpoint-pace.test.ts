import { VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { CheckpointPace } from './checkpoint-pace.ts';
import { checkpointLimits } from './limits.ts';

const { paceMs, overtimeMs, savedBytesMin, writtenBytesMax } = checkpointLimits;
const HELD_BYTES = 1_000;

test.each([
  ['of which few replace others wait for one pace', HELD_BYTES + savedBytesMin - 1, paceMs],
  [
    'that mostly replace others gather for longer, but not for ever',
    writtenBytesMax - 1,
    paceMs + overtimeMs,
  ],
  ['that would take too long to apply again do not wait', writtenBytesMax, 0],
])('writes %s', (_, bytes, waitMs) => {
  const time = new VirtualTime();
  const pace = new CheckpointPace(
    time,
    paceMs,
    () => HELD_BYTES,
    () => {},
  );
  pace.begun();
  pace.committed(bytes, 'relaxed');
  let waitedMs = 0;
  for (; !pace.isDue && waitedMs <= waitMs; waitedMs += 100) time.advance(100);
  expect(waitedMs).toBe(waitMs);
});
