import { DecodeError, must, NewerFormatError, utf8Decode, type Writer } from '@flotilla/base';
import { generationPrefix, isWaitingForUpgrade } from '@flotilla/host';
import { expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';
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

function withStoppedFollower(): { bench: Bench; old: BenchStore } {
  const bench = new Bench(3, { logKeepBytes: 2_000, snapshotSilenceMs: 2_000 }).withLeader();
  bench.settle();
  const old = must(bench.followers()[0], 'a follower');
  old.crash();
  old.hooks = { journal: OldJournal };
  return { bench, old };
}

function compactLog(bench: Bench): void {
  for (let at = 0; at < 60; at++) bench.write(`line ${at} ${'x'.repeat(100)}`);
  bench.run(100);
}

function expectWaiting(bench: Bench, store: BenchStore, cause: string): void {
  const reason = (): string => store.host.replica(1)?.broken ?? [...store.host.unopened()][0]?.why ?? '';
  bench.until(() => reason() !== '');
  expect(isWaitingForUpgrade(reason())).toBe(true);
  expect(reason()).toMatch(/^waiting for a newer binary: /);
  expect(reason()).toContain(cause);
  bench.run(200);
}

function expectRecoveryAfterUpgrade(bench: Bench, store: BenchStore): void {
  store.crash();
  store.hooks = {};
  store.start();
  bench.write('after');
  bench.until(() => store.lines().includes('after'));
  expect(store.lines()).toEqual(bench.leader().lines());
  expect(store.events.join()).not.toContain('replica-quarantined');
  expect(store.fatal).toEqual([]);
}

test('a replica waits at a newer entry, also after a restart, and applies no entry twice', () => {
  const { bench, old } = withStoppedFollower();
  for (const text of ['a', 'b', NEWER, 'c']) bench.write(text);
  old.start();
  expectWaiting(bench, old, 'newer entry');
  old.crash();
  old.start();
  expectWaiting(bench, old, 'newer entry');
  expect(old.lines()).toEqual(['a', 'b']);
  expectRecoveryAfterUpgrade(bench, old);
});

test('a replica waits at a newer snapshot, and after a restart at the stored state', () => {
  const { bench, old } = withStoppedFollower();
  bench.write(NEWER);
  compactLog(bench);
  old.start();
  expectWaiting(bench, old, 'newer state');
  old.crash();
  old.start();
  expect(old.host.replica(1)).toBeUndefined();
  expectWaiting(bench, old, 'newer state');
  expectRecoveryAfterUpgrade(bench, old);
});

test('a replica waits at a snapshot whose replica record is newer', () => {
  const { bench, old } = withStoppedFollower();
  compactLog(bench);
  const stagedRecord = [...generationPrefix({ gid: 1, incarnation: 1 }, 2), 0].join();
  const put = old.state.put.bind(old.state);
  old.state.put = (key, value) => put(key, key.join() === stagedRecord ? value.with(0, 99) : value);
  old.start();
  expectWaiting(bench, old, 'format 99');
  expectRecoveryAfterUpgrade(bench, old);
});
