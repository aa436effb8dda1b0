import { expect, test } from 'vitest';
import { type ConfigCause, decodeCause, encodeCause } from './config-causes.ts';

// Released versions have stored these texts.
test.each<[string, ConfigCause]>([
  [
    'self-repair: replace s1 by s4 in the controller group: store s1 was down for 2 min 30 s',
    { kind: 'selfRepair', from: 's1', to: 's4', group: 'the controller group', duration: '2 min 30 s' },
  ],
  ['rebalance', { kind: 'rebalance' }],
  ['replace by by in in group 1', { kind: 'replace', from: 'by', to: 'in', group: 'group 1' }],
  ['new incarnation of store s.1', { kind: 'newIncarnation', store: 's.1' }],
  [
    'the new replica of group 1 on s4 stopped: it is taken back',
    { kind: 'newReplicaStopped', group: 'group 1', store: 's4' },
  ],
  [
    'compact the state file of store s2: 190 of its 200 MiB were free',
    { kind: 'autoCompaction', store: 's2', freeMiB: '190', fileMiB: '200' },
  ],
])('"%s" round-trips', (text, cause) => {
  expect(encodeCause(cause)).toBe(text);
  expect(decodeCause(text)).toEqual(cause);
});

test.each(['', 'join 1', 'group 1 replaced s2 by s2', 'compact the state file of store s2'])(
  '"%s" is another cause',
  (text) => {
    expect(decodeCause(text)).toBeUndefined();
  },
);
