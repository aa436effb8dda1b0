import { ShardState, type ShardStatus } from '@flotilla/kv';
import { limits } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { type MoveView, type NextStep, nextStep } from './next-step.ts';

const digests = { records: { hi: 1, lo: 2 }, rows: { hi: 3, lo: 4 } };
const facts = { revision: 90, time: 5, digests };
const start = new Uint8Array(0);
const middle = Uint8Array.of(1, 7);

function shard(fields: Partial<ShardStatus>): ShardStatus {
  return {
    shard: 4,
    state: ShardState.absent,
    fence: 0,
    hintGid: 0,
    hintEpoch: 0,
    moveId: 0,
    epoch: 0,
    generation: 0,
    revision: 0,
    timeFloor: 0,
    recordCount: 0,
    recordBytes: 0,
    rowCount: 0,
    openExport: undefined,
    staging: undefined,
    ...fields,
  };
}

function copying(pos: number, isComplete = false, moveId = 17): ShardStatus {
  const staging = {
    sourceGid: 1,
    sourceIncarnation: 1,
    cursor: isComplete ? start : middle,
    isComplete,
    pos,
  };
  return shard({ state: ShardState.importing, moveId, staging });
}

const base: MoveView = {
  moveId: 17,
  shard: undefined,
  isHeldBack: false,
  r0: undefined,
  frozen: undefined,
  isFreezeInDoubt: false,
  isSourceUnsure: false,
  openBytes: undefined,
  isCatchingUp: false,
  isClosingIn: false,
  isImporting: false,
  holdsLease: true,
  hasCommitted: true,
};
const small = limits.freezeBytes;
const large = limits.freezeBytes + 1;
const complete = copying(80, true);
const closing = { shard: complete, openBytes: small, isClosingIn: true };

const rows: readonly (readonly [string, Partial<MoveView>, Partial<NextStep>])[] = [
  // Before the copy
  ['nothing is known: begin the export', {}, { do: 'begin-export' }],
  ['the export is open: begin at its r0', { r0: 40 }, { do: 'begin-import', base: 40 }],
  ['the source is frozen: begin at the end', { r0: 40, frozen: facts }, { do: 'begin-import', base: 90 }],
  ['suspended: wait', { isHeldBack: true, r0: 40 }, { do: 'wait' }],
  [
    'suspended after the freeze: continue',
    { isHeldBack: true, r0: 40, frozen: facts },
    { do: 'begin-import', base: 90 },
  ],
  [
    'an older frozen copy exists: replace it',
    { shard: shard({ state: ShardState.frozen, moveId: 9, fence: 9 }), r0: 40 },
    { do: 'begin-import', base: 40 },
  ],
  [
    'an older staged copy exists: replace it',
    { shard: copying(5, false, 9), r0: 40 },
    { do: 'begin-import', base: 40 },
  ],
  ['a newer move is already copying: stop', { shard: copying(5, false, 18), r0: 40 }, { do: 'stop' }],
  ['closed here: stop', { shard: shard({ fence: 17 }), r0: 40 }, { do: 'stop' }],
  [
    'frozen by this move or later: stop',
    { shard: shard({ state: ShardState.frozen, moveId: 21, fence: 21 }) },
    { do: 'stop' },
  ],
  [
    'served by this move',
    { shard: shard({ state: ShardState.serving, moveId: 17, fence: 17 }) },
    { do: 'served' },
  ],
  [
    'served by a later one: stop',
    { shard: shard({ state: ShardState.serving, moveId: 18, fence: 18 }) },
    { do: 'stop' },
  ],
  [
    'served by an older one: wait',
    { shard: shard({ state: ShardState.serving, moveId: 9, fence: 9 }) },
    { do: 'wait' },
  ],
  // Pages
  ['a partial copy exists: continue it', { shard: copying(40) }, { do: 'page' }],
  ['large backlog: changes first', { shard: copying(40), isCatchingUp: true }, { do: 'changes' }],
  [
    'the source is frozen: pages first',
    { shard: copying(40), isCatchingUp: true, frozen: facts },
    { do: 'page' },
  ],
  ['suspended: only poll', { shard: copying(40), isHeldBack: true }, { do: 'look' }],
  ['index trimmed past the copy: restart', { shard: copying(40), r0: 41 }, { do: 'begin-import', base: 41 }],
  ['index trimmed up to the copy: continue', { shard: copying(40), r0: 40 }, { do: 'page' }],
  ['trimmed and suspended: only poll', { shard: copying(40), r0: 41, isHeldBack: true }, { do: 'look' }],
  [
    'trimmed and frozen: begin at the end',
    { shard: copying(40), r0: 41, frozen: facts },
    { do: 'begin-import', base: 90 },
  ],
  [
    'export not recognized: confirm it with the leader',
    { shard: copying(40), isSourceUnsure: true },
    { do: 'begin-export' },
  ],
  // Catching up
  ['all pages copied: changes', { shard: complete }, { do: 'changes' }],
  ['backlog too large to freeze: changes', { shard: complete, openBytes: large }, { do: 'changes' }],
  ['small backlog: freeze', { shard: complete, openBytes: small }, { do: 'freeze', pos: 80 }],
  [
    'small backlog with pending chunks: wait',
    { shard: complete, openBytes: small, isImporting: true },
    { do: 'wait' },
  ],
  ['without a lease: no freeze', { shard: complete, openBytes: small, holdsLease: false }, { do: 'wait' }],
  [
    'no recent commit: prove leadership',
    { shard: complete, openBytes: small, hasCommitted: false },
    { do: 'prove' },
  ],
  ['suspended: no freeze', { shard: complete, openBytes: small, isHeldBack: true }, { do: 'look' }],
  [
    'freeze in doubt: resend regardless of backlog',
    { shard: complete, openBytes: large, isFreezeInDoubt: true },
    { do: 'freeze', pos: 80 },
  ],
  [
    'freeze in doubt and lease lost: wait',
    { shard: complete, openBytes: small, isFreezeInDoubt: true, holdsLease: false },
    { do: 'wait' },
  ],
  [
    'freeze in doubt and suspended: only poll',
    { shard: complete, openBytes: small, isFreezeInDoubt: true, isHeldBack: true },
    { do: 'look' },
  ],
  // Past the freeze
  ['frozen: the last changes', { shard: complete, frozen: facts }, { do: 'changes' }],
  [
    'frozen and fully copied: activate',
    { shard: copying(90, true), frozen: facts },
    { do: 'activate', facts },
  ],
  [
    'frozen, fully copied and suspended: activate',
    { shard: copying(90, true), frozen: facts, isHeldBack: true },
    { do: 'activate', facts },
  ],
  [
    'frozen with pending chunks: wait',
    { shard: copying(90, true), frozen: facts, isImporting: true },
    { do: 'wait' },
  ],
  [
    'digest mismatch: copy the frozen source again',
    { shard: shard({}), frozen: facts, r0: 40 },
    { do: 'begin-import', base: 90 },
  ],
  // Final catch-up
  ['a freeze could be shorter: more changes', closing, { do: 'changes' }],
  ['a small delta is pending: wait', { ...closing, isImporting: true }, { do: 'wait' }],
  [
    'freeze in doubt during the final catch-up: resend',
    { ...closing, isFreezeInDoubt: true },
    { do: 'freeze' },
  ],
];

describe('the next step of a move', () => {
  test.each(rows)('%s', (_title, view, step) => {
    expect(nextStep({ ...base, ...view })).toMatchObject(step);
  });

  test('never freezes or activates before all pages are copied', () => {
    for (const isHeldBack of [true, false])
      for (const isFreezeInDoubt of [true, false])
        for (const frozen of [undefined, facts])
          for (const openBytes of [undefined, 0, large]) {
            const view = { ...base, shard: copying(90), isHeldBack, isFreezeInDoubt, frozen, openBytes };
            expect(['freeze', 'activate']).not.toContain(nextStep(view).do);
          }
  });

  test('activates only at the revision at which the source froze', () => {
    for (const pos of [0, 89]) {
      expect(nextStep({ ...base, shard: copying(pos, true), frozen: facts }).do).toBe('changes');
    }
  });
});
