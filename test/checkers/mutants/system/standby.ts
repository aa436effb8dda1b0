import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const applier = changeOf('kv/standby/applier.ts');

const shard: Script = { test: 'packages/kv/src/standby/applier.test.ts' };

const resync: Script = { test: 'test/store/standby/resync.integration.test.ts' };

const takeover = changeOf('client/admin/backup/succession/takeover.ts');

const takeovers: Script = { test: 'test/store/standby/takeover.integration.test.ts' };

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
  [
    'resync-empties-an-open-shard',
    'a resync empties only closed shards',
    ['never empties'],
    shard,
    applier('!isClosed || ', ''),
  ],
  [
    'resync-ignores-claims',
    'a claim fences a delayed resync',
    ['fenced by a later claim'],
    shard,
    applier(' || marker.claim !== ifClaim', ''),
  ],
  [
    'resync-empties-twice',
    'a resumed resync keeps what it has loaded',
    ['only once'],
    shard,
    applier('resync.id <= (', 'resync.id < ('),
  ],
  [
    'resync-accepts-earlier-sessions',
    'a command executes at most once across a resync',
    ['earlier sessions'],
    shard,
    applier('{ ...resync, sessionCutoff }', '{ ...resync, sessionCutoff: 0 }'),
  ],
  [
    'resync-deletes-unarchived-writes',
    'a demoted cluster is emptied only if a copy has its writes',
    ['last writes'],
    resync,
    changeOf('client/admin/standby/resync/last-writes.ts')(
      'recordDigest.hi === hi && recordDigest.lo === lo && ',
      '',
    ),
  ],
  [
    'takeover-checks-only-early',
    'a takeover checks the silence at its record',
    ['returns after the first check'],
    takeovers,
    takeover("await checkSilent(request, watch, 'record');", 'void watch;'),
  ],
  [
    'takeover-follows-its-rival',
    'a takeover does not replace one that was recorded meanwhile',
    ['another overtakes'],
    takeovers,
    takeover('.some(isRival)', '.some(() => false)'),
  ],
  [
    'takeover-omits-later-writes',
    'a takeover omits later writes only if it names its point',
    ['names its point'],
    takeovers,
    takeover('!start.isNamed', 'false'),
  ],
  [
    'lossy-promotion-is-no-drill',
    'a lossy promotion without a takeover is a drill',
    ['the decisions for'],
    { test: 'packages/client/src/admin/standby/promotion-decision.test.ts' },
    changeOf('client/admin/standby/promotion-decision.ts')("isLossless ? 'switch' : 'drill'", "'switch'"),
  ],
  [
    'drill-serves-client-without-id',
    'a client without an ID refuses a drill while another endpoint is silent',
    ['ignore a drill'],
    { test: 'test/store/standby/drill.integration.test.ts' },
    changeOf('client/sites/find-cluster.ts')('others.size === 0', 'others.size >= 0'),
  ],
  [
    'takeover-without-destination',
    'a takeover that cannot be recorded needs force',
    ['only by force'],
    takeovers,
    changeOf('client/admin/standby/promote.ts')('if (force === true) return error;', 'return error;'),
  ],
  [
    'plan-skips-later-data-of-drill',
    'the plan of a takeover by a drill cluster compares its point with the destination',
    ['refuses what the command refuses'],
    { test: 'test/store/standby/drill.integration.test.ts' },
    changeOf('client/admin/standby/promote.ts')(
      "state === 'standby' ? undefined",
      "state !== 'committed' ? undefined",
    ),
  ],
  [
    'client-follows-standby-into-drill',
    'a client whose other endpoints are silent does not use a drill cluster',
    ['ends when that becomes a drill'],
    { test: 'test/store/standby/drill.integration.test.ts' },
    changeOf('client/sites/find-cluster.ts')('refusesDrill = others.size > 0', 'refusesDrill = false'),
  ],
  [
    'client-writes-while-drill-opens',
    'a client whose other endpoints are silent sends nothing to a standby',
    ['ends when that becomes a drill'],
    { test: 'test/store/standby/drill.integration.test.ts' },
    changeOf('client/core/batching/dispatcher.ts')("closedRoleOf(routes.config) === 'standby'", 'false'),
  ],
  [
    'recovery-hides-later-points',
    'a takeover after a recovery starts at what the survivors had',
    ['names later data'],
    { test: 'test/store/standby/recovered.test.ts' },
    changeOf('store/recovery/plan.ts')('new Date(keptUntil)', 'new Date(atMs)'),
  ],
];

export const standby: readonly Sabotage[] = sabotagesOf(rows);
