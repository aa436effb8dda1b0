import { DecodeError, must, NewerFormatError, utf8Decode, type Writer } from '@flotilla/base';
import { generationPrefix, isWaitingForUpgrade } from '@flotilla/host';
import { expect, test } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';
import { Journal } from './journal.ts';

const NEWER = 'newer';

/** The state machine of a binary that supports neither the entry {@link NEWER} nor a state that contains it. */
class OldJournal extends Journal {
  override load(): void {
    super.load();
    if (this.lines.includes(NEWER)) throw new NewerFormatError('newer state');
  }

  override apply(index: number, data: Uint8Array, out: Writer | undefined): void {
    if (utf8Decode(data) === NEWER) {
      // The controller reports a newer format in this form.
      throw new DecodeError('newer entry', {}, { cause: new NewerFormatError('newer entry') });
    }
    super.apply(index, data, out);
  }
}

function withStoppedFollower(): { cluster: HostCluster; old: HostStore } {
  const cluster = new HostCluster(3, { logKeepBytes: 2_000, snapshotSilenceMs: 2_000 }).withLeader();
  cluster.settle();
  const old = must(cluster.followers()[0], 'a follower');
  old.crash();
  old.hooks = { journal: OldJournal };
  return { cluster, old };
}

function compactLog(cluster: HostCluster): void {
  for (let at = 0; at < 60; at++) cluster.write(`line ${at} ${'x'.repeat(100)}`);
  cluster.run(100);
}

function expectWaiting(cluster: HostCluster, store: HostStore, cause: string): void {
  const reason = (): string => store.host.replica(1)?.broken ?? [...store.host.unopened()][0]?.why ?? '';
  cluster.until(() => reason() !== '');
  expect(isWaitingForUpgrade(reason())).toBe(true);
  expect(reason()).toMatch(/^waiting for a newer binary: /);
  expect(reason()).toContain(cause);
  cluster.run(200);
}

function expectRecoveryAfterUpgrade(cluster: HostCluster, store: HostStore): void {
  store.crash();
  store.hooks = {};
  store.start();
  cluster.write('after');
  cluster.until(() => store.lines().includes('after'));
  expect(store.lines()).toEqual(cluster.leader().lines());
  expect(store.events.join()).not.toContain('replica-quarantined');
  expect(store.fatal).toEqual([]);
}

test('a replica waits at a newer entry, also after a restart, and applies no entry twice', () => {
  const { cluster, old } = withStoppedFollower();
  for (const text of ['a', 'b', NEWER, 'c']) cluster.write(text);
  old.start();
  expectWaiting(cluster, old, 'newer entry');
  old.crash();
  old.start();
  expectWaiting(cluster, old, 'newer entry');
  expect(old.lines()).toEqual(['a', 'b']);
  expectRecoveryAfterUpgrade(cluster, old);
});

test('a replica waits at a newer snapshot, and after a restart at the stored state', () => {
  const { cluster, old } = withStoppedFollower();
  cluster.write(NEWER);
  compactLog(cluster);
  old.start();
  expectWaiting(cluster, old, 'newer state');
  old.crash();
  old.start();
  expect(old.host.replica(1)).toBeUndefined();
  expectWaiting(cluster, old, 'newer state');
  expectRecoveryAfterUpgrade(cluster, old);
});

test('a replica waits at a snapshot whose replica record is newer', () => {
  const { cluster, old } = withStoppedFollower();
  compactLog(cluster);
  const stagedRecord = [...generationPrefix({ gid: 1, incarnation: 1 }, 2), 0].join();
  const put = old.state.put.bind(old.state);
  old.state.put = (key, value) => put(key, key.join() === stagedRecord ? value.with(0, 99) : value);
  old.start();
  expectWaiting(cluster, old, 'format 99');
  expectRecoveryAfterUpgrade(cluster, old);
});
