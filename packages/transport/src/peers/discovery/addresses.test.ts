import { VirtualTime } from '@flotilla/base';
import { describe, expect, test, vi } from 'vitest';
import { type LabStore, MeshLab } from '../../../contract/mesh-lab.ts';
import { AddressBook } from './address-book.ts';

const addressEntry = (
  storeId: string,
  version: number,
  address = `${storeId}:7401`,
  incarnation = `${storeId}-life-1`,
) => ({
  storeId,
  incarnation,
  address,
  version,
});

describe('the address book', () => {
  const self = { storeId: 's1', incarnation: 's1-life-1' };
  const time = new VirtualTime();

  test('a store raises its own version at every start', () => {
    expect(new AddressBook(self, 'a:1', [], time).own.version).toBe(1);
    expect(new AddressBook(self, 'a:1', [addressEntry('s1', 7)], time).own.version).toBe(8);
  });

  test('the higher version wins regardless of arrival order', () => {
    const entries = [
      addressEntry('s2', 1, 'old:1'),
      addressEntry('s2', 3, 'new:1'),
      addressEntry('s2', 2, 'middle:1'),
    ];
    for (const order of [entries, [...entries].reverse()]) {
      const book = new AddressBook(self, 'a:1', [], time);
      for (const entry of order) book.merge([entry]);
      expect(book.get('s2')?.address).toBe('new:1');
    }
  });

  test('a store that lost its disk supersedes the entries of its previous incarnation', () => {
    const book = new AddressBook({ storeId: 's1', incarnation: 's1-life-2' }, 'new:1', [], time);
    expect(book.merge([addressEntry('s1', 41, 'old:1')])).toEqual(['s1']);
    expect(book.own).toEqual(addressEntry('s1', 42, 'new:1', 's1-life-2'));
    expect(book.merge([addressEntry('s1', 40, 'older:1')])).toEqual([]);
  });

  test('a matching entry from a config does not raise the local version', () => {
    const book = new AddressBook(self, 'a:1', [addressEntry('s1', 7)], time);
    expect(book.merge([addressEntry('s1', 8, 'a:1', '')])).toEqual([]);
    expect(book.merge([addressEntry('s1', 8, 'b:1', '')])).toEqual(['s1']);
    expect(book.own.version).toBe(9);
  });

  test('ignores invalid entries', () => {
    const book = new AddressBook(self, 'a:1', [], time);
    const bad = [
      addressEntry('', 1),
      addressEntry('s/2', 1),
      addressEntry('s2', 2 ** 53 - 1),
      addressEntry('s2', 1, ''),
      addressEntry('s2', 1, 'x'.repeat(257)),
    ];
    expect(book.merge(bad)).toEqual([]);
    expect(book.entries()).toHaveLength(1);
  });

  test('accepts a version at most 136 years ahead, which can be superseded a second later', () => {
    const book = new AddressBook(self, 'a:1', [addressEntry('s2', 1)], time);
    const top = Math.floor(time.wallMs() / 1000) + 2 ** 32;
    expect(book.merge([addressEntry('s2', top + 1, 'forged:1')])).toEqual([]);
    expect(book.merge([addressEntry('s2', top, 'forged:1')])).toEqual(['s2']);
    time.advance(1000);
    expect(book.merge([addressEntry('s2', top + 1)])).toEqual(['s2']);
  });

  test('limits the number of entries', () => {
    const book = new AddressBook(self, 'a:1', [], time);
    book.merge(Array.from({ length: 2000 }, (_, number) => addressEntry(`t${number}`, 1)));
    expect(book.entries()).toHaveLength(1024);
  });

  test('a learned address without an incarnation keeps the one that is known', () => {
    const book = new AddressBook(self, 'a:1', [addressEntry('s2', 1)], time);
    book.merge([addressEntry('s2', 2, 'b:1', '')]);
    expect(book.get('s2')).toEqual(addressEntry('s2', 2, 'b:1'));
  });

  test('changedSince returns later changes and always the local entry', () => {
    const book = new AddressBook(self, 'a:1', [addressEntry('s3', 1)], time);
    const { revision } = book;
    book.merge([addressEntry('s2', 1), addressEntry('s3', 1)]);
    expect(book.changedSince(revision).map((entry) => entry.storeId)).toEqual(['s1', 's2']);
    expect(book.entries().map((entry) => entry.storeId)).toEqual(['s1', 's2', 's3']);
  });
});

describe('discovery', () => {
  const wantAll = (stores: readonly LabStore[]): void => {
    for (const store of stores) store.fabric.want(['s1', 's2', 's3']);
  };
  const allUp = (stores: readonly LabStore[]): boolean =>
    stores.every(
      (store) => store.fabric.peers().filter((peer) => peer.consensusUp).length === stores.length - 1,
    );

  test('stores that know one seed only find all others through it', () => {
    const lab = new MeshLab();
    const stores = ['s1', 's2', 's3'].map((storeId) => lab.store(storeId, { seeds: ['s1:7401'] }));
    wantAll(stores);
    expect(lab.until(() => allUp(stores))).toBeLessThan(5000);
    lab.time.advance(2000);
    expect(lab.hub.connections).toBe(6);
    for (const store of stores) {
      expect(store.book.map((entry) => entry.address)).toEqual(['s1:7401', 's2:7401', 's3:7401']);
    }
  });

  test('an uninitialized store without wanted peers discovers the cluster', () => {
    const lab = new MeshLab();
    const stores = lab.cluster('s1', 's2', 's3');
    lab.time.advance(1000);
    const joining = lab.store('s4', { seeds: ['s2:7401'], clusterId: '' });
    lab.until(() => joining.fabric.knownStores().length === 3);
    // Pings spread its address even to stores that it never contacted.
    lab.until(() => stores.every((store) => store.fabric.addressOf('s4') === 's4:7401'), 5000);
  });

  test('a removed store stays forgotten despite gossip, until it connects itself', () => {
    const lab = new MeshLab();
    const [s1, s2, s3, s4] = lab.cluster('s1', 's2', 's3', 's4') as [LabStore, LabStore, LabStore, LabStore];
    lab.time.advance(3000);
    s4.kill();
    s3.kill();
    const remaining = [s1, s2];
    for (const { fabric } of remaining) fabric.want(['s1', 's2', 's3'], true);
    const idsOf = ({ book }: LabStore): string => book.map((entry) => entry.storeId).join(' ');
    lab.time.advance(2000);
    expect(remaining.map(idsOf)).toEqual(['s1 s2 s3', 's1 s2 s3']);
    expect(s1.fabric.peers().map((peer) => peer.storeId)).toEqual(['s2', 's3']);
    // s3 was down and gossips stale entries.
    const late = lab.store('s3', { addressBook: s3.book });
    late.fabric.want(['s1', 's2', 's4']);
    lab.until(() => remaining.every(({ fabric }) => fabric.isUp('s3')));
    lab.time.advance(5000);
    expect([...remaining, late].map(idsOf)).toEqual(['s1 s2 s3', 's1 s2 s3', 's1 s2 s3 s4']);
    const back = lab.store('s4', { addressBook: s4.book });
    back.fabric.want(['s1']);
    lab.until(() => s1.fabric.isUp('s4'));
    lab.time.advance(5000);
    expect(remaining.map(idsOf)).toEqual(['s1 s2 s3 s4', 's1 s2 s3']);
  });

  test('a store supersedes a wrong entry for itself even when it knows the full membership', () => {
    const lab = new MeshLab();
    const [s1, s2] = lab.cluster('s1', 's2') as [LabStore, LabStore];
    s1.fabric.want(['s1', 's2'], true);
    lab.time.advance(3000);
    s2.fabric.learn('s1', 'elsewhere:1', 9);
    lab.until(() => s2.fabric.addressOf('s1') === 's1:7401', 5000);
  });

  test.each([
    ['', [{ address: 'absent:7401', reason: 'connection timed out' }]],
    ['ours', []],
  ])('only a store without a cluster logs why a seed is unreachable (cluster "%s")', (clusterId, events) => {
    const lab = new MeshLab();
    const s1 = lab.store('s1', { seeds: ['absent:7401', 's1:7401'], clusterId });
    s1.fabric.want(['s2']);
    lab.time.advance(9000);
    expect(s1.events('peer-unreachable')).toEqual(events);
  });

  test('retries seeds with backoff until one responds, then stops', () => {
    const lab = new MeshLab();
    const s1 = lab.store('s1', { seeds: ['s2:7401', 's1:7401'] });
    s1.fabric.want(['s2']);
    lab.time.advance(30_000);
    const tries = s1.fabric.traffic.dials;
    expect(tries).toBeGreaterThan(20);
    expect(tries).toBeLessThan(100);
    lab.store('s2');
    expect(lab.until(() => s1.fabric.isUp('s2'))).toBeLessThan(8000);
    lab.time.advance(1000);
    const dials = s1.fabric.traffic.dials;
    lab.time.advance(60_000);
    expect(s1.fabric.traffic.dials).toBe(dials);
  });

  test('a cluster whose addresses all changed finds itself again through the seeds', () => {
    const lab = new MeshLab();
    const before = lab.cluster('s1', 's2', 's3');
    lab.time.advance(3000);
    for (const store of before) store.kill();
    const after = before.map((store, at) =>
      lab.store(`s${at + 1}`, {
        address: `moved${at + 1}:7401`,
        addressBook: store.book,
        seeds: ['moved2:7401'],
      }),
    );
    wantAll(after);
    expect(lab.until(() => allUp(after), 30_000)).toBeLessThan(10_000);
    for (const store of after) expect(store.fabric.addressOf('s3')).toBe('moved3:7401');
  });

  test('partitions that have only stale addresses for each other reconnect through the seeds', () => {
    const lab = new MeshLab();
    const storeIds = ['s1', 's2', 's3', 's4', 's5'];
    const before = lab.cluster(...storeIds);
    lab.time.advance(3000);
    for (const store of before) store.kill();
    const isWest = (node: string): boolean => node === 's1' || node === 's2';
    lab.hub.policy = { route: (from, to) => (isWest(from) === isWest(to) ? 1 : undefined) };
    const seeds = ['moved1:7401', 'moved3:7401'];
    const after = before.map(({ book }, at) =>
      lab.store(`s${at + 1}`, { address: `moved${at + 1}:7401`, addressBook: book, seeds }),
    );
    for (const { fabric } of after) fabric.want(storeIds);
    lab.time.advance(10_000);
    expect(after.map(({ host }) => host.up.size)).toEqual([1, 1, 2, 2, 2]);
    lab.hub.policy = { route: () => 1 };
    expect(lab.until(() => allUp(after))).toBeLessThan(20_000);
  });

  test('polls a seed every 30 to 60 seconds, without warnings, only while a peer is down', () => {
    const lab = new MeshLab();
    const s1 = lab.store('s1', {
      seeds: ['seed:1'],
      addressBook: [addressEntry('s2', 1), addressEntry('s3', 1)],
    });
    lab.store('s2');
    const seed = lab.store('s4', { address: 'seed:1' });
    const accepts = vi.spyOn(seed.fabric, 'acceptPeer');
    const pollsWithin = (ms: number): number => {
      accepts.mockClear();
      lab.time.advance(ms);
      return accepts.mock.calls.length;
    };
    s1.fabric.want(['s2', 's3']);
    lab.time.advance(60_000);
    const polls = pollsWithin(600_000);
    expect(polls).toBeGreaterThanOrEqual(9);
    expect(polls).toBeLessThanOrEqual(20);
    expect(seed.log).toEqual([]);
    expect(s1.log.filter(({ level }) => level === 'warn')).toEqual([]);
    lab.store('s3');
    lab.until(() => s1.fabric.isUp('s3'));
    expect(pollsWithin(600_000)).toBe(0);
  });

  test('a store does not stop when a seed poll reaches a copy of it', () => {
    const lab = new MeshLab();
    const onTwin = vi.fn();
    const s1 = lab.store('s1', {
      seeds: ['copy:1'],
      addressBook: [addressEntry('s2', 1), addressEntry('s3', 1)],
      onTwin,
    });
    lab.store('s2');
    lab.store('s1', { address: 'copy:1' }, 'copy');
    s1.fabric.want(['s2', 's3']);
    lab.time.advance(300_000);
    expect(s1.events('peer-refused-us').at(-1)).toMatchObject({ code: 'second-run' });
    expect(onTwin).not.toHaveBeenCalled();
  });

  test.each([
    ['a seed', 'old:7401'],
    ['a dead store', 's2:7401'],
  ])('an uninitialized store ignores a cluster that dials it at the former address of %s', (_, address) => {
    const lab = new MeshLab();
    const s1 = lab.store('s1', {
      seeds: ['old:7401'],
      addressBook: [addressEntry('s2', 1), addressEntry('s3', 1)],
    });
    lab.store('s3');
    s1.fabric.want(['s2', 's3'], true);
    lab.time.advance(10_000);
    const uninitialized = lab.store('n1', { clusterId: '', address });
    lab.time.advance(120_000);
    expect(uninitialized.fabric.addressOf('s1')).toBeUndefined();
  });

  test('a cluster finds a wiped member that has no seeds but is at a seed address', () => {
    const lab = new MeshLab();
    const addressBook = [addressEntry('s2', 1, 's2:7401', 's2-life-0'), addressEntry('s3', 1)];
    const s1 = lab.store('s1', { seeds: ['new:7401'], addressBook });
    lab.store('s3');
    s1.fabric.want(['s2', 's3'], true);
    const uninitialized = lab.store('s2', { clusterId: '', address: 'new:7401' });
    lab.until(() => uninitialized.fabric.isUp('s1'), 120_000);
  });

  test('a new address spreads through pings', () => {
    const lab = new MeshLab();
    const [s1, s2, s3] = lab.cluster('s1', 's2', 's3') as [LabStore, LabStore, LabStore];
    lab.time.advance(3000);
    s3.kill();
    const moved = lab.store('s3', { address: 'new:9', addressBook: s3.book });
    moved.fabric.want(['s2']);
    lab.until(() => s1.fabric.addressOf('s3') === 'new:9');
    lab.until(() => s1.fabric.isUp('s3') && s2.fabric.isUp('s3') && moved.fabric.isUp('s1'));
    expect(s1.host.heard).toEqual(expect.arrayContaining(['down s3']));
  });

  test('notifies the owner once for all address changes in a turn', () => {
    const lab = new MeshLab();
    let notifications = 0;
    const store = lab.store('s1', { onAddressBook: () => notifications++ });
    lab.time.advance(1);
    expect(notifications).toBe(1); // Its own new version must be durable too.
    store.fabric.learn('s2', 'a:1', 1);
    store.fabric.learn('s3', 'b:1', 1);
    store.fabric.learn('s3', 'b:1', 1);
    lab.time.advance(1);
    expect(notifications).toBe(2);
  });

  test('dials a new address from a config without backoff', () => {
    const lab = new MeshLab();
    const s1 = lab.store('s1');
    lab.store('s2', { address: 'right:1' });
    s1.fabric.learn('s2', 'wrong:1', 1);
    s1.fabric.want(['s2']);
    lab.time.advance(30_000);
    s1.fabric.learn('s2', 'right:1', 2);
    expect(lab.until(() => s1.fabric.isUp('s2'))).toBeLessThan(20);
  });
});

describe('clocks', () => {
  test('the offset of a wall clock is measured to within half a round trip, also after jumps', () => {
    const lab = new MeshLab();
    let jump = 5000;
    const clock = { monoMs: () => lab.time.monoMs(), wallMs: () => lab.time.wallMs() + jump };
    const s1 = lab.store('s1');
    const s2 = lab.store('s2', { clock });
    s1.fabric.learn('s2', 's2:7401', 1);
    s1.fabric.want(['s2']);
    expect(s1.fabric.clockOffsetMs('s2')).toBeUndefined();
    const delays = lab.random.fork('delays');
    lab.hub.policy = { route: () => 1 + delays.below(30) };
    lab.until(() => s1.fabric.isUp('s2'));
    lab.time.advance(10_000);
    expect(Math.abs((s1.fabric.clockOffsetMs('s2') as number) - 5000)).toBeLessThan(16);
    expect(Math.abs((s2.fabric.clockOffsetMs('s1') as number) + 5000)).toBeLessThan(16);
    jump = -700;
    // A local clock jump shows immediately, a remote one with the next ping.
    expect(Math.abs((s2.fabric.clockOffsetMs('s1') as number) - 700)).toBeLessThan(16);
    lab.time.advance(1100);
    expect(Math.abs((s1.fabric.clockOffsetMs('s2') as number) + 700)).toBeLessThan(32);
    expect(s1.fabric.peers()[0]?.rttMs).toBeGreaterThan(1);
  });

  test('delay in one direction stays within the error bound, and the status omits it', () => {
    const lab = new MeshLab();
    const s1 = lab.store('s1');
    lab.store('s2');
    s1.fabric.learn('s2', 's2:7401', 1);
    s1.fabric.want(['s2']);
    lab.hub.policy = { route: (from) => (from === 's2' ? 400 : 1) };
    lab.time.advance(10_000);
    expect(s1.fabric.clockOffsetMs('s2')).toBeCloseTo(-199.5);
    expect(s1.fabric.clockErrorMs('s2')).toBeCloseTo(200.5);
    expect(s1.fabric.peers()[0]?.clockOffsetMs).toBe(0);
  });
});
