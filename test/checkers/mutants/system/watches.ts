import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf, type World } from './sabotage.ts';

const dataGroup = changeOf('kv/data-group.ts');
const feeds = changeOf('kv/watch/shard-feeds.ts');
const shared = changeOf('client/core/watch/shared-poller.ts');
const eviction = changeOf('store/watch/feed-eviction.ts');
const budget = changeOf('store/watch/feed-budget.ts');
const retention = changeOf('kv/watch/retention.ts');
const poller = changeOf('client/core/watch/poller.ts');
const pollReader = changeOf('kv/watch/poll-reader.ts');
const stream = changeOf('client/core/watch/watch-stream.ts');
const table = changeOf('kv/watch/watch-table.ts');
const writer = changeOf('kv/items/item-writer.ts');

/** Three stores and two groups. Only the clients have faults. */
const watch: World = { workload: 'watch', seconds: 3, thinkMs: 40, faults: [] };
const moving: World = { ...watch, stores: 3, groups: 3, movesMs: 100 };

const stateMachine: Script = { test: 'packages/kv/src/watch/watch.integration.test.ts' };
const cluster: Script = { test: 'test/store/watches/confirmation.test.ts' };
const policy: Script = { test: 'packages/kv/src/watch/policy.integration.test.ts' };
const scale: Script = { test: 'test/store/watches/scale.integration.test.ts' };
const bursts: Script = { test: 'test/store/watches/bursts.integration.test.ts' };
const cursors: Script = { test: 'packages/client/src/core/watch/cursor.test.ts' };

const rows: readonly Row[] = [
  [
    'watch-starts-at-the-floor',
    'a new watch on a shared feed starts at the current revision',
    ['watch'],
    watch,
    table('writeOk(out, shard.revision)', 'writeOk(out, feed.floor)'),
  ],
  [
    'watch-misses-deletions',
    'every removal of a watched record emits an event',
    ['watch'],
    watch,
    writer('if (matching !== undefined) this.#emitDeletion(shard, matching, item, now);', ''),
  ],
  [
    'watch-misses-an-overwritten-expiry',
    'overwriting an expired record emits its deletion first',
    ['watch'],
    watch,
    writer('if (replacesExpired) this.#emitDeletion(shard, matching, item, now);', ''),
  ],
  [
    'watch-events-share-a-revision',
    'each event takes its own revision, also within a range delete',
    ['watch'],
    watch,
    feeds('if (this.#shard.revision() === this.#lastRevision) this.#shard.advanceRevision();', ''),
  ],
  [
    'watch-feeds-lost-in-a-move',
    'the target of a move loads the feeds and events of the shard',
    ['watch'],
    moving,
    dataGroup(
      'writer, format, activated',
      'writer, format, (shard) => {\n        this.#loadServing(shard);\n        shard.feeds = undefined;\n      }',
    ),
  ],
  [
    'watch-confirmed-by-an-isolated-leader',
    'a poll is a linearizable read',
    ['an isolated leader'],
    cluster,
    changeOf('store/watch/poll-service.ts')(
      'this.#options.host.read(group.replica, new PollRead(this, open, this.#options.now()));',
      'const read = new PollRead(this, open, this.#options.now());\n    read.evaluate();\n    read.deliver();\n    this.#options.flush();',
    ),
  ],
  [
    'watch-position-not-advanced',
    'a poll starts where the response to the last one ended',
    ['watch'],
    watch,
    poller(
      'source.revision = result.revision;',
      'source.revision = Math.max(source.revision, result.revision - 1);',
    ),
  ],
  [
    'watch-skips-the-rest-of-a-full-response',
    'a response that is cut short reports only the revisions that it examined',
    ['a reader can stop between'],
    stateMachine,
    pollReader('next === undefined ? shard.revision : next - 1', 'shard.revision'),
  ],
  [
    'watch-cursor-covers-buffered-events',
    'a cursor covers only the events that the consumer has taken',
    ['watch'],
    watch,
    stream('cursors.advance(next.position);', ''),
    stream(
      'this.#bufferedBytes += eventWeight(event);',
      'this.#bufferedBytes += eventWeight(event);\n      this.#started?.cursors.advance({ shard, depth, revision: event.revision });',
    ),
  ],
  [
    'watch-trim-keeps-the-floor',
    'removing an event raises the floor of the feeds that match it',
    ['a full history expires'],
    stateMachine,
    feeds('feed.floor = unboxed(event.revision);', ''),
  ],
  [
    'watch-reopened-feed-hides-a-gap',
    'a new feed covers only the changes after its creation',
    ['does not hide the changes'],
    stateMachine,
    feeds('feed.floor = unboxed(this.#shard.revision());', ''),
  ],
  [
    'watch-cursor-of-another-cluster',
    'a cursor is valid only in the cluster that issued it',
    ['belongs elsewhere'],
    cursors,
    changeOf('client/core/watch/cursor.ts')('clusterId !== utf8Encode(scope.clusterId).toHex()', 'false'),
  ],
  [
    'watch-position-from-another-history',
    'a position beyond the revision of its shard has expired',
    ['has not reached'],
    stateMachine,
    pollReader(' && revision <= shard.revision', ''),
  ],
  [
    'watch-position-below-the-floor',
    'a position below the floor of its feed has expired',
    ['a full history expires'],
    stateMachine,
    pollReader('feed.floor <= revision && ', ''),
  ],
  [
    'watch-renewal-ignored',
    'a renewal extends the life of a feed',
    ['after its renewal'],
    stateMachine,
    table('feeds.renew(feeds.get(filter, owner) ?? oldest, now);', ''),
  ],
  [
    'watch-previous-is-the-new-value',
    'the previous value is read before the record is replaced',
    ['watch'],
    watch,
    writer(
      'recordValue(stored), previous);',
      'recordValue(stored), previous && this.#previous(matching, item));',
    ),
  ],
  [
    'watch-previous-of-an-expired-record',
    'a put that overwrites an expired record has no previous value',
    ['watch'],
    watch,
    writer('matching !== undefined && createVersion !== 0', 'matching !== undefined'),
  ],
  [
    'watch-shared-poll-repeats-events',
    'a watch that joins a shared poller skips the events that it already has',
    ['watch'],
    watch,
    shared('start?.get(position.shard) ?? 0;\n      consumer', '0;\n      consumer'),
  ],
  [
    'watch-shared-poll-skips-events',
    'a shared poller starts at the lowest position of its watches',
    ['watch'],
    watch,
    shared('position.revision <= (lowest', 'position.revision >= (lowest'),
  ],
  [
    'watch-retention-hides-a-gap',
    'trimming a history to the policy expires the cursors that lose an event',
    ['watch', 'liveness'],
    moving,
    feeds('feed.floor = unboxed(event.revision);', ''),
  ],
  [
    'watch-retention-expires-other-keys',
    'removing an event expires no cursor of other keys',
    ['watch'],
    watch,
    feeds('this.matching(event.key) ?? []', 'this.#feeds()'),
  ],
  [
    'watch-policy-not-replicated',
    'a leader proposes the watch policy of the config',
    ['liveness'],
    watch,
    changeOf('store/watch/policy-driver.ts')('policy === undefined ||', 'true ||'),
  ],
  [
    'watch-evicts-a-live-feed',
    'a feed with a poll is never evicted',
    ['watch'],
    watch,
    eviction('group.isUnused(feed.filter.name, feed.owner, nowMs)', 'true'),
  ],
  [
    'watch-keeps-unused-feeds',
    'an unused feed gives way to a new watch',
    ['liveness'],
    watch,
    feeds('return feeds.get(victim);', 'return undefined;'),
  ],
  [
    'watch-quiet-feed-skips-events-after-a-move',
    'a feed stores a bound on the revisions of its events',
    ['watch'],
    moving,
    feeds('context.unsaved.set(feed, this);', ''),
  ],
  [
    'watch-memory-of-followers-ignored',
    'the feeds of a group fit the memory of its smallest replica',
    ['ended watches give way with an error'],
    scale,
    changeOf('store/node/group-shares.ts')('this.#reported.get(id) ?? this.#own', 'this.#own'),
  ],
  [
    'watch-memory-grows-by-replacements',
    'larger feeds replace smaller ones only within a limit',
    ['by larger ones only within a limit'],
    scale,
    budget('EXCESS * shareBytes', 'shareBytes'),
  ],
  [
    'watch-trims-the-smallest-user',
    'the user with the most history loses events first',
    ['only the user with the most'],
    policy,
    retention('other.bytes - one.bytes', 'one.bytes - other.bytes'),
  ],
  [
    'watch-shares-an-earlier-round',
    'a watch shares only commands that are sent after its call',
    ['sent before its call', 'keep arriving'],
    bursts,
    changeOf('client/core/watch/feed-commands.ts')('phase === Phase.queued && !doubtful', '!doubtful'),
  ],
  [
    'watch-check-accepts-any-result',
    'a resume without commands has its cursor checked',
    ['created again is rejected'],
    bursts,
    changeOf('client/core/watch/cursor-check.ts')('result?.status === Status.events', 'result !== undefined'),
  ],
  [
    'watch-heartbeat-failure-ignored',
    'standing polls fail with their heartbeat',
    ['if the store stops answering'],
    scale,
    changeOf('client/core/watch/heartbeats.ts')('for (const poll of [...polls.keys()]) poll.fail();', ''),
  ],
];

/** A watch delivers each change once, in the order of its shard, or fails. */
export const watches: readonly Sabotage[] = sabotagesOf(rows);
