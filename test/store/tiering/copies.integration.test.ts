import { must } from '@flotilla/base';
import { isRecoveredFrom, Op, type TierStatus } from '@flotilla/wire';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Claims } from '../../../packages/store/src/tiering/claims.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { recover } from '../../support/store/recovery.ts';

const SIZE = 1_000;
const INTERVAL_MS = 1_000;
/** Enough for an object to pass its deadline and be collected. */
const SETTLE_MS = 3 * INTERVAL_MS;
const RETENTION_MS = 12_000;
const YEAR_MS = 365 * 86_400_000;
const TAKE_OVER = 'flotilla tier take-over';

const valueFor = (key: string): string => key.padEnd(SIZE, key);
const change = ({ core }: ClusterFixture) => ({ requestId: core.requestId(), plan: false });
const statusOf = (cluster: ClusterFixture): TierStatus => cluster.admin('tierStatus', {});
const takeOver = (cluster: ClusterFixture): boolean => cluster.admin('tierTakeOver', change(cluster)).changed;

function namesIn({ objectStore }: ClusterFixture, folder = 'values'): string[] {
  return [...objectStore.objects.keys()].filter((name) => name.includes(`/${folder}/`));
}

/** The commands that `doctor` recommends for the destination. */
function remedies(cluster: ClusterFixture): string[] {
  const { problems } = cluster.admin('status', { after: '' });
  return problems.filter(({ what }) => what.includes('tiering destination')).map(({ command }) => command);
}

function offload(cluster: ClusterFixture, key: string): void {
  const offloaded = (): number =>
    cluster.stores.reduce((sum, { node }) => sum + (node.stats().tiering?.offloadedBytes ?? 0), 0);
  const before = offloaded();
  cluster.put(key, valueFor(key));
  cluster.admin('tierRun', change(cluster));
  cluster.until(() => offloaded() > before);
}

/** Returns a cluster in which the key `shared` is cold. */
function start({ retentionMs = 0, count = 1, passIntervalMs = INTERVAL_MS } = {}): ClusterFixture {
  const tierTuning = { passIntervalMs, uploadLifeMs: 500, graceMs: 100, cacheBytes: 0, retentionMs };
  const cluster = new ClusterFixture({ count, shardCount: 2, tierTuning });
  cluster.serving();
  cluster.admin('tierInit', { ...change(cluster), destination: '/cold' });
  cluster.admin('tierSet', { ...change(cluster), prefix: '', afterMs: 0 });
  offload(cluster, 'shared');
  cluster.run(INTERVAL_MS);
  return cluster;
}

function restart(cluster: ClusterFixture): void {
  for (const store of cluster.stores) store.crash();
  for (const store of cluster.stores) store.start();
}

/** Runs the clusters side by side. */
function run(ms: number, ...clusters: readonly ClusterFixture[]): void {
  for (let at = 0; at < ms; at += 5) for (const cluster of clusters) cluster.run(5);
}

describe('retention', () => {
  test('counts from the loss of the last reference, whatever the clock shows', () => {
    const cluster = start({ retentionMs: RETENTION_MS });
    cluster.run(RETENTION_MS);
    cluster.put('shared', 'local');
    cluster.run(SETTLE_MS);
    expect([statusOf(cluster).retainedBytes, remedies(cluster)]).toEqual([SIZE, []]);
    cluster.store('s1').wallOffsetMs = YEAR_MS;
    restart(cluster);
    cluster.run(RETENTION_MS - SETTLE_MS);
    expect(namesIn(cluster)).toHaveLength(1);
    cluster.run(2 * SETTLE_MS);
    expect([namesIn(cluster), namesIn(cluster, 'retained'), statusOf(cluster).retainedBytes]).toEqual([
      [],
      [],
      0,
    ]);
  });

  test('ends although no leader lasts that long', () => {
    const cluster = start({ retentionMs: RETENTION_MS, count: 3 });
    cluster.put('shared', 'local');
    const counts = Array.from({ length: 6 }, () => {
      const leader = cluster.leader(0);
      leader.crash();
      leader.start();
      cluster.run(RETENTION_MS / 3);
      return namesIn(cluster).length;
    });
    expect([counts.slice(0, 3), counts.at(-1), remedies(cluster)]).toEqual([[1, 1, 1], 0, []]);
  });

  test('starts again if the saved ages are corrupt', () => {
    const cluster = start({ retentionMs: RETENTION_MS });
    cluster.put('shared', 'local');
    cluster.run(SETTLE_MS);
    restart(cluster);
    for (const name of namesIn(cluster, 'retained')) cluster.objectStore.objects.get(name)?.fill(1, 16, 22);
    cluster.run(RETENTION_MS);
    expect(namesIn(cluster)).toHaveLength(1);
    cluster.run(SETTLE_MS);
    expect(namesIn(cluster)).toEqual([]);
  });

  test('keeps the values of restored disks, and starts again at their takeover', () => {
    const original = start({ retentionMs: RETENTION_MS });
    const restored = original.clone();
    original.put('shared', 'mistake');
    original.run(RETENTION_MS - INTERVAL_MS);
    restored.run(SETTLE_MS);
    expect([restored.get('shared'), remedies(restored)]).toEqual([valueFor('shared'), [TAKE_OVER]]);
    restored.put('shared', 'local');
    takeOver(restored);
    restored.run(RETENTION_MS);
    expect(namesIn(restored)).toHaveLength(1);
    restored.run(SETTLE_MS);
    expect([namesIn(restored), remedies(restored)]).toEqual([[], []]);
  });

  test('covers an original whose collection waits for a group that is down', () => {
    const original = start({ retentionMs: 75_000 });
    const { host } = original.store('s1').node;
    host.suspend(must(host.replica(1), 'a replica'), 'a read failed');
    original.run(SETTLE_MS);
    const copy = original.clone();
    copy.put('shared', 'local');
    run(85_000, original, copy);
    expect([namesIn(original).length, remedies(copy)]).toEqual([1, [TAKE_OVER]]);
  });

  test('covers a copy that acts first', () => {
    const original = start({ retentionMs: RETENTION_MS });
    const copy = original.clone();
    copy.put('shared', 'local');
    copy.run(SETTLE_MS);
    run(RETENTION_MS + SETTLE_MS, original, copy);
    expect([original.get('shared'), remedies(original), remedies(copy)]).toEqual([
      valueFor('shared'),
      [TAKE_OVER],
      [TAKE_OVER],
    ]);
  });
});

describe('two histories without retention', () => {
  test('both stop deleting until one takes over, and again if the other returns', () => {
    const original = start();
    const copy = original.clone();
    offload(original, 'later');
    copy.run(SETTLE_MS);
    original.put('shared', 'local');
    offload(original, 'in conflict');
    run(SETTLE_MS, original, copy);
    expect([namesIn(original).length, remedies(original), remedies(copy)]).toEqual([
      3,
      [TAKE_OVER],
      [TAKE_OVER],
    ]);
    const { run: requested, collection, collectionProblem } = statusOf(original);
    expect([collection?.run, collectionProblem]).toEqual([requested, expect.stringContaining(TAKE_OVER)]);

    expect(takeOver(original)).toBe(true);
    original.run(SETTLE_MS);
    expect([namesIn(original).length, remedies(original), takeOver(original)]).toEqual([2, [], false]);
    run(SETTLE_MS, original, copy);
    expect([original.get('later'), remedies(original)]).toEqual([valueFor('later'), [TAKE_OVER]]);
  });

  test('a copy from the middle of an upload spares that object, although the original has not collected since', () => {
    const original = start({ passIntervalMs: YEAR_MS });
    original.put('later', valueFor('later'));
    original.admin('tierRun', change(original));
    original.until(() => namesIn(original).length === 2);
    const copy = original.clone();
    original.run(500);
    copy.run(SETTLE_MS);
    expect([original.get('later'), remedies(copy)]).toEqual([valueFor('later'), [TAKE_OVER]]);
  });

  test('a copy from any request of a collection spares later uploads', () => {
    const original = start();
    const { requests } = original.objectStore;
    const total = (): number => requests.put + requests.list + requests.delete;
    const copies: ClusterFixture[] = [];
    original.put('shared', 'local');
    while (namesIn(original).length > 0) {
      const before = total();
      original.until(() => total() > before);
      copies.push(original.clone());
    }
    offload(original, 'later');
    expect(copies.length).toBeGreaterThan(5);
    for (const copy of copies) {
      copy.run(SETTLE_MS);
      expect(remedies(copy)).toEqual([TAKE_OVER]);
      // Each copy must find the conflict by itself.
      for (const name of namesIn(copy, 'claims'))
        if (name.endsWith('conflict')) copy.objectStore.objects.delete(name);
    }
    expect(original.get('later')).toBe(valueFor('later'));
  });
});

test('lost replies, crashes and the return of deleted markers are no conflict', () => {
  const cluster = start({ count: 3 });
  const { objectStore } = cluster;
  const put = objectStore.put.bind(objectStore);
  const markers = new Map<string, Uint8Array>();
  objectStore.put = (name, bytes, done) => {
    if (!name.includes('/claims/') || markers.has(name)) return put(name, bytes, done);
    markers.set(name, bytes);
    put(name, bytes, () => done({ ok: false, kind: 'unavailable', message: 'no reply' }));
  };
  cluster.put('shared', 'local');
  while (markers.size < 12) {
    const leader = cluster.leader(0);
    const { size } = markers;
    leader.crash();
    leader.start();
    cluster.write(Op.put, 'later', valueFor('later'), {}, () => {});
    cluster.until(() => markers.size > size);
  }
  objectStore.put = put;
  cluster.run(2 * SETTLE_MS);
  for (const [name, bytes] of markers) objectStore.objects.set(name, bytes);
  cluster.run(SETTLE_MS);
  expect([namesIn(cluster).length, namesIn(cluster, 'claims').length, remedies(cluster)]).toEqual([1, 8, []]);
});

describe('a destination from format 3, which has objects but no claim', () => {
  /** Returns a cluster that has never made a claim. It makes its first after `vi.restoreAllMocks`. */
  function startUnclaimed(): ClusterFixture {
    for (const method of ['renew', 'confirm'] as const)
      vi.spyOn(Claims.prototype, method).mockImplementation(function* () {});
    return start();
  }

  afterEach(() => void vi.restoreAllMocks());

  test('is adopted if all its objects are referenced, which stops the copies in that format', () => {
    const original = startUnclaimed();
    vi.restoreAllMocks();
    original.run(2 * INTERVAL_MS);
    original.put('shared', 'local');
    original.run(SETTLE_MS);
    expect([namesIn(original), remedies(original)]).toEqual([[], []]);
    // The condition on which 0.3.0 stops.
    const [owner = '', , marker = ''] = must(namesIn(original, 'owners')[0], 'a marker').split('/');
    expect(isRecoveredFrom(marker, owner)).toBe(true);
  });

  test('loses no object to a copy, until that takes over', () => {
    const original = startUnclaimed();
    const copy = original.clone();
    offload(original, 'later');
    copy.put('shared', 'local');
    vi.restoreAllMocks();
    offload(copy, 'own');
    copy.run(SETTLE_MS);
    expect([namesIn(copy).length, remedies(copy)]).toEqual([3, [TAKE_OVER]]);
    takeOver(copy);
    copy.run(SETTLE_MS);
    expect([namesIn(copy).length, remedies(copy), copy.get('own')]).toEqual([1, [], valueFor('own')]);
  });
});

describe('missing objects', () => {
  test('are reported without a read until they return', () => {
    const cluster = start();
    const { objects } = cluster.objectStore;
    const saved = new Map(objects);
    const reported = () => [
      statusOf(cluster).missingObjects,
      cluster.leader(0).node.stats().tiering?.missingObjects,
      remedies(cluster),
    ];
    objects.clear();
    cluster.run(SETTLE_MS);
    expect(reported()).toEqual([1, 1, ['flotilla verify --cold']]);
    for (const [name, bytes] of saved) objects.set(name, bytes);
    cluster.run(SETTLE_MS);
    expect(reported()).toEqual([0, 0, []]);
  });

  test('are found by a recovered cluster as soon as it starts', () => {
    const cluster = start({ count: 3, passIntervalMs: YEAR_MS });
    cluster.objectStore.objects.clear();
    recover(cluster, 's1');
    cluster.run(SETTLE_MS);
    expect([statusOf(cluster).missingObjects, cluster.objectStore.objects.size]).toEqual([1, 0]);
  });
});
