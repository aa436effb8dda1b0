// @module-tag release
import { utf8Decode, utf8Encode } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { WatchStream, type WatchStreamOptions, WriteOperation } from '@flotilla/client/core';
import { FilterKind, Op } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { credentialOf, DENIED, secure } from '../../support/store/auth.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';

// Many watches of one filter that start or resume together, against real stores on virtual time.

const SHARDS = 8;
const TIMEOUT_MS = 2_000;

/** Takes the events of a watch as they arrive. */
class Reader {
  readonly stream: WatchStream;
  readonly keys: string[] = [];
  /** When it started or failed. */
  settledAtMs: number | undefined;

  constructor(cluster: ClusterFixture, options: Partial<WatchStreamOptions> = {}) {
    const filter = { kind: FilterKind.prefix, key: utf8Encode('') };
    this.stream = new WatchStream(cluster.core, { filter, timeoutMs: TIMEOUT_MS, ...options }, () => {
      this.settledAtMs ??= cluster.time.monoMs();
      for (let event = this.stream.take(); event !== undefined; event = this.stream.take())
        this.keys.push(utf8Decode(event.key));
    });
    this.stream.start();
  }

  get outcome(): string | undefined {
    return this.stream.failure?.code ?? (this.stream.startCursor && 'ready');
  }

  cancel(): void {
    this.stream.giveUp('aborted', 'cancelled');
  }
}

interface Scene {
  readonly cluster: ClusterFixture;
  readonly db: Db;
  /** Starts watches in one turn. */
  start(count: number, options?: Partial<WatchStreamOptions>): Reader[];
  /** Waits until the watches have started or failed, and returns the distinct outcomes. */
  outcomes(readers: readonly Reader[]): (string | undefined)[];
  /** The feed commands since the last call. */
  commands(): number;
}

function total({ stores }: ClusterFixture, name: 'polls' | 'eventsSent'): number {
  return stores.reduce((sum, { node }) => sum + (node.stats().watches?.[name] ?? 0), 0);
}

describe.each(['hash', 'range'] as const)('in the %s layout', (layout) => {
  function withScene(program: (scene: Scene) => Promise<void> | void): Promise<void> {
    const shardCount = layout === 'hash' ? SHARDS : 1;
    return ClusterFixture.start({ layout, shardCount, groups: TWO_GROUPS }).drive(async (cluster) => {
      const db = await cluster.connect();
      if (layout === 'range') for (const key of 'bcdefgh') await db.admin.splitAt(key);
      await db.count({ prefix: '' });
      const { core } = cluster;
      cluster.settled();
      cluster.run(1_000);
      const submit = vi.spyOn(core, 'submit');
      await program({
        cluster,
        db,
        start: (length, options) => Array.from({ length }, () => new Reader(cluster, options)),
        outcomes(readers) {
          cluster.until(() => readers.every(({ outcome }) => outcome !== undefined));
          return [...new Set(readers.map(({ outcome }) => outcome))];
        },
        commands: () =>
          submit.mock.calls
            .splice(0)
            .filter(
              ([each]) =>
                each instanceof WriteOperation && [Op.openFeed, Op.renewFeed].some((op) => op === each.op),
            ).length,
      });
    });
  }

  /** Returns a cursor of the present. */
  function cursorNow({ start, outcomes, commands }: Scene): string {
    const [reader] = start(1) as [Reader];
    outcomes([reader]);
    reader.cancel();
    commands();
    return reader.stream.startCursor as string;
  }

  test('starts and resumes take one round of commands, and one read of each event', { tags: 'release' }, () =>
    withScene(async (scene) => {
      const { cluster, db, start, outcomes, commands } = scene;
      const started = start(200);
      expect([outcomes(started), commands()]).toEqual([['ready'], SHARDS]);
      // A poll in each group, and its heartbeat.
      cluster.run(100);
      expect(total(cluster, 'polls')).toBeLessThanOrEqual(4);
      for (const reader of started) reader.cancel();
      await db.put('a', '');
      const resumed = start(200, { cursor: started[0]?.stream.startCursor });
      expect([outcomes(resumed), commands()]).toEqual([['ready'], SHARDS]);
      cluster.run(100);
      expect(resumed.map(({ keys }) => keys)).toEqual(resumed.map(() => ['a']));
      expect(total(cluster, 'eventsSent')).toBe(1);
      // One renewal serves them all.
      cluster.run(28 * 60_000);
      expect([SHARDS, 2 * SHARDS]).toContain(commands());
    }),
  );

  test('resumes that keep arriving share rounds, and an unrelated watch does not wait for them', () =>
    withScene((scene) => {
      const { cluster, start, outcomes, commands } = scene;
      const cursor = cursorNow(scene);
      const readers: Reader[] = [];
      for (let step = 0; step < 200; step++) {
        readers.push(...start(5, { cursor }));
        cluster.run(0.25);
      }
      const atMs = cluster.time.monoMs();
      const other = start(1, { filter: { kind: FilterKind.key, key: utf8Encode('other') } });
      expect(outcomes([...readers, ...other])).toEqual(['ready']);
      expect((other[0]?.settledAtMs as number) - atMs).toBeLessThan(10);
      // 50 ms, with pauses of 4 ms.
      expect(commands()).toBeLessThanOrEqual(12 * SHARDS + 1);
    }));

  test(
    'resumes that are spread over 10 s take the commands of the first, and miss no event',
    { tags: 'release' },
    () =>
      withScene(async (scene) => {
        const { cluster, db, start, outcomes, commands } = scene;
        const first = cursorNow(scene);
        await db.put('a', '');
        const second = cursorNow(scene);
        await db.put('h', '');
        const readers: Reader[] = [];
        for (let step = 0; step < 100; step++) {
          readers.push(...start(1, { cursor: first }), ...start(1, { cursor: second }));
          cluster.run(100);
        }
        expect([outcomes(readers), commands()]).toEqual([['ready'], SHARDS]);
        expect(readers.map(({ keys }) => keys.toSorted())).toEqual(
          readers.map((_, at) => (at % 2 === 0 ? ['a', 'h'] : ['h'])),
        );
        // They keep the feed renewed without the first.
        for (const reader of readers.slice(0, -1)) reader.cancel();
        cluster.run(28 * 60_000);
        expect([SHARDS, 2 * SHARDS]).toContain(commands());
      }),
  );

  test('beside a running watch, a cursor from before a split takes no command, and an expired one is rejected', () =>
    withScene(async (scene) => {
      const { cluster, db, start, outcomes, commands } = scene;
      await db.admin.policy({ watchRetentionBytes: 20_000 });
      const expired = cursorNow(scene);
      const running = start(1);
      cluster.run(1_500);
      for (let count = 0; count < 10; count++) await db.put('a', 'x'.repeat(5_000));
      const cursor = cursorNow(scene);
      await db.put('a1', '');
      await (layout === 'hash' ? db.admin.doubleShards({ from: SHARDS }) : db.admin.splitAt('a2'));
      cluster.run(5_000);
      await db.put('a2', '');
      const alone = start(1, { cursor });
      expect([outcomes([...running, ...alone]), commands()]).toEqual([['ready'], 0]);
      // The last three share a round.
      const readers = [cursor, cursor, expired, cursor].flatMap((each) => start(1, { cursor: each }));
      outcomes(readers);
      cluster.run(1_000);
      const resumed = ['ready', true, ['a1', 'a2']];
      expect(
        [...alone, ...readers].map(({ outcome, stream, keys }) => [
          outcome,
          !!stream.startCursor,
          keys.toSorted(),
        ]),
      ).toEqual([resumed, resumed, resumed, ['cursor-expired', false, []], resumed]);
    }));

  test('beside a running watch, a cursor from before the feed was created again is rejected', () =>
    withScene(async (scene) => {
      const { cluster, db, start, outcomes } = scene;
      await db.admin.policy({ watchFeeds: 1 });
      const cursor = cursorNow(scene);
      cluster.run(3_000);
      const options = { filter: { kind: FilterKind.prefix, key: utf8Encode('a') }, timeoutMs: 10_000 };
      const [evicting] = start(1, options) as [Reader];
      expect(outcomes([evicting])).toEqual(['ready']);
      evicting.cancel();
      expect(outcomes(start(1, { timeoutMs: 10_000 }))).toEqual(['ready']);
      const [late] = start(1, { cursor }) as [Reader];
      expect([outcomes([late]), late.stream.startCursor]).toEqual([['cursor-expired'], undefined]);
    }));

  test('a resume renews the feed if the running watch ends during its check', () =>
    withScene((scene) => {
      const { cluster, start, outcomes, commands } = scene;
      const cursor = cursorNow(scene);
      const [running] = start(1) as [Reader];
      cluster.run(100);
      commands();
      start(1, { cursor })[0]?.cancel();
      const resumed = start(1, { cursor });
      running.cancel();
      expect([outcomes(resumed), commands()]).toEqual([['ready'], SHARDS]);
    }));

  test('beside a running watch, a resume fails after its timeout in an outage, and renews after a failed renewal', () =>
    withScene((scene) => {
      const { cluster, start, outcomes, commands } = scene;
      const cursor = cursorNow(scene);
      start(1);
      cluster.run(100);
      cluster.block(/^mover/, /^s/);
      const beganMs = cluster.time.monoMs();
      const [failed] = start(1, { cursor }) as [Reader];
      outcomes([failed]);
      expect(failed.stream.startCursor).toBeUndefined();
      expect((failed.settledAtMs as number) - beganMs).toBeCloseTo(TIMEOUT_MS);
      commands();
      while (commands() === 0) cluster.run(1_000);
      cluster.run(cluster.core.settings.timeoutMs + 1_000);
      cluster.unblock();
      cluster.run(5_000);
      expect([outcomes(start(1, { cursor })), commands()]).toEqual([['ready'], SHARDS]);
    }));

  test('a user that has lost the right cannot resume beside its running watch', () =>
    withScene(async ({ cluster }) => {
      const root = await secure(cluster);
      const alice = await cluster.connect(credentialOf('alice'));
      const running = alice.watch({ prefix: 'a/' });
      const cursor = await running.ready;
      await alice.watch({ prefix: 'a/', cursor }).ready;
      // Her client is the fourth. It must not learn of the change before its call.
      cluster.delayMs = (_, to) => (to === 'app4' ? 200 : 0.3);
      await root.admin.auth.revokeUser('alice', { roles: ['alice'] });
      cluster.run(20);
      await expect(alice.watch({ prefix: 'a/', cursor }).ready).rejects.toMatchObject(DENIED);
    }));

  test('a watch does not share a round that was sent before its call', () =>
    withScene((scene) => {
      const { cluster, start, outcomes, commands } = scene;
      cursorNow(scene);
      cluster.delayMs = (_, to) => (to === 'mover' ? 200 : 0.3);
      const [first] = start(1) as [Reader];
      cluster.run(50);
      cluster.write(Op.put, 'a', '', {}, () => {});
      cluster.run(50);
      const [second] = start(1) as [Reader];
      expect([outcomes([first, second]), commands()]).toEqual([['ready'], 2 * SHARDS]);
      cluster.run(1_000);
      expect([first.keys, second.keys]).toEqual([['a'], []]);
    }));

  test('each resume has its own cursor checked, also one from before a split', () =>
    withScene(async (scene) => {
      const { cluster, db, start, outcomes, commands } = scene;
      await db.admin.policy({ watchRetentionBytes: 20_000 });
      const expired = cursorNow(scene);
      cluster.run(1_500);
      for (let count = 0; count < 10; count++) await db.put('a', 'x'.repeat(5_000));
      const beforeSplit = cursorNow(scene);
      await db.put('a1', '');
      await (layout === 'hash' ? db.admin.doubleShards({ from: SHARDS }) : db.admin.splitAt('a2'));
      cluster.run(5_000);
      await db.put('a2', '');
      const afterSplit = cursorNow(scene);
      await db.put('a3', '');
      const readers = [expired, beforeSplit, afterSplit, 'w1.x'].flatMap((cursor) => start(1, { cursor }));
      outcomes(readers);
      cluster.run(1_000);
      expect(
        readers.map(({ outcome, stream, keys }) => [outcome, !!stream.startCursor, keys.toSorted()]),
      ).toEqual([
        ['cursor-expired', false, []],
        ['ready', true, ['a1', 'a2', 'a3']],
        ['ready', true, ['a3']],
        ['invalid', false, []],
      ]);
      expect(commands()).toBe(layout === 'hash' ? 2 * SHARDS : SHARDS + 1);
    }));

  test('a cancelled watch ends no other, and the last one ends the commands', () =>
    withScene(async ({ cluster, db, start, outcomes, commands }) => {
      const [first, ...sent] = start(3) as [Reader, ...Reader[]];
      cluster.run(0.1);
      const [second, ...waiting] = start(3) as [Reader, ...Reader[]];
      for (const reader of [first, second]) reader.cancel();
      const kept = [...sent, ...waiting];
      expect([outcomes(kept), commands()]).toEqual([['ready'], 2 * SHARDS]);
      await db.put('a', '');
      cluster.run(100);
      expect(kept.map(({ keys }) => keys)).toEqual(kept.map(() => ['a']));
      for (const reader of start(3)) reader.cancel();
      expect(cluster.core.openOperations).toBe(0);
      expect(outcomes(start(1))).toEqual(['ready']);
    }));

  test('in an outage, each watch fails after its own timeout', () =>
    withScene((scene) => {
      const { cluster, start, outcomes } = scene;
      cursorNow(scene);
      const beganMs = cluster.time.monoMs();
      cluster.block(/^mover/, /^s/);
      const [first, patient] = [start(1), start(1, { timeoutMs: 30_000 })];
      cluster.run(500);
      const second = start(1);
      cluster.run(1_400);
      const third = start(1);
      outcomes([...first, ...second]);
      const failedAfter = [...first, ...second].map(({ settledAtMs = 0 }) =>
        Math.floor((settledAtMs - beganMs) / 250),
      );
      expect([failedAfter, third[0]?.outcome]).toEqual([[8, 10], undefined]);
      cluster.unblock();
      expect(outcomes([...third, ...patient])).toEqual(['ready']);
    }));

  // A mirror relies on this, because it begins to read only after its scan.
  test('a watch that is not read is not confirmed by the polls of one that started with it', () =>
    withScene(({ cluster, start }) => {
      const filter = { kind: FilterKind.prefix, key: utf8Encode('') };
      const unread = new WatchStream(cluster.core, { filter, timeoutMs: TIMEOUT_MS }, () => {});
      unread.start();
      const [reader] = start(1) as [Reader];
      cluster.run(100);
      expect(unread.startCursor).toBe(reader.stream.startCursor);
      expect(reader.stream.confirmedAtMs).toBeGreaterThan(0);
      expect(unread.confirmedAtMs).toBe(Number.NEGATIVE_INFINITY);
    }));

  test('watches that wait for room for their feed all start, although one of them is cancelled', () =>
    withScene(async ({ cluster, db, start, outcomes }) => {
      await db.admin.policy({ watchFeeds: 1 });
      cluster.run(1_500);
      const [holder] = start(1) as [Reader];
      cluster.run(1_500);
      const options = { filter: { kind: FilterKind.prefix, key: utf8Encode('a') }, timeoutMs: 5_000 };
      const [first, ...others] = start(3, options) as [Reader, ...Reader[]];
      cluster.run(600);
      expect(first.outcome).toBeUndefined();
      for (const reader of [holder, first]) reader.cancel();
      expect(outcomes([...others, ...start(1, options)])).toEqual(['ready']);
    }));

  test('mirrors that start together include the writes before their calls', () =>
    withScene(async ({ db }) => {
      const watch = db.watch({ prefix: '' });
      const mirrors = await Promise.all(
        Array.from({ length: 20 }, async (_, at) => {
          if (at % 2 === 1) await db.put(`a${at}`, '');
          const mirror = await db.mirror({ prefix: '' });
          if (at % 2 === 1) expect(mirror.get(`a${at}`)).toBeDefined();
          return mirror;
        }),
      );
      await watch.ready;
      const changes = mirrors.map(
        (mirror) => new Promise((resolve) => mirror.on('change', ({ key }) => key === 'z' && resolve(key))),
      );
      await db.put('z', '');
      await Promise.all(changes);
      expect(mirrors.map((mirror) => mirror.get('z')?.key)).toEqual(mirrors.map(() => 'z'));
    }));

  test('a user without the right does not share the round of another', () =>
    withScene(async ({ cluster }) => {
      await secure(cluster);
      const users = [
        await cluster.connect(credentialOf('alice')),
        await cluster.connect(credentialOf('bob')),
      ];
      const results = await Promise.allSettled(users.map((db) => db.watch({ prefix: 'a/' }).ready));
      expect(results).toMatchObject([{ status: 'fulfilled' }, { reason: { name: 'PermissionDeniedError' } }]);
    }));
});
