import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const applier = changeOf('kv/standby/applier.ts');

const shard: Script = { test: 'packages/kv/src/standby/applier.test.ts' };

const rows: readonly Row[] = [
  [
    'standby-indexes-intents',
    'a standby leaves the transactions of its primary alone',
    ['indexes nothing'],
    shard,
    changeOf('kv/transactions/transaction-table.ts')('if (shard.restoring !== undefined) return;', ''),
  ],
  [
    'standby-skips-a-point',
    'no point begins before the previous one is complete',
    ['begins no point'],
    shard,
    applier('return marker.begun === undefined ?', 'return true ?'),
  ],
  [
    'standby-ignores-digest',
    'a shard completes a point only with its digest',
    ['only with its digest'],
    shard,
    applier('&& shard.records.equals(request.digest)', ''),
  ],
  [
    'standby-replays-after-promotion',
    'an open shard accepts no replay',
    ['accepts no replay'],
    shard,
    applier('if (!isReplaying(marker.role)) return undefined;', ''),
  ],
  [
    'standby-keeps-its-revisions',
    'a promotion raises versions above those of the primary',
    ['above the floor'],
    shard,
    applier('shard.revision = Math.max(shard.revision, revisionFloor);', ''),
  ],
  [
    'standby-repeats-changes',
    'a repeated step has no effect',
    ['each change once'],
    shard,
    applier('changes.slice(offset - request.offset)', 'changes'),
  ],
  [
    'standby-obeys-a-replaced-follower',
    'a claim fences all earlier commands',
    ['earlier claim'],
    shard,
    applier('if (request.claim !== marker.claim) return undefined;', ''),
  ],
];

export const standby: readonly Sabotage[] = sabotagesOf(rows);
