import { must } from '@flotilla/base';
import { expect, test, vi } from 'vitest';
import { MeshLab } from '../../contract/mesh-lab.ts';
import { LineageLedger } from '../lineage/ledger.ts';
import { Link } from './link.ts';

const ids = Array.from({ length: 300 }, (_, at) => `p${at}`);

/** Two connected stores that know the addresses of 300 others. */
function pair() {
  const lab = new MeshLab();
  const [first, second] = lab.cluster('s1', 's2').map(({ fabric }) => fabric);
  const meshes = [must(first, 's1'), must(second, 's2')] as const;
  for (const mesh of meshes) for (const id of ids) mesh.learn(id, `${id}:1`, 1);
  lab.time.advance(1_500);
  return [lab, ...meshes] as const;
}

test('the dials to 300 stores are spread, but a lost link is replaced at once', () => {
  const [lab, first, second] = pair();
  const before = first.traffic.dials;
  const dial = vi.spyOn(lab.hub, 'connect');
  for (const mesh of [first, second]) mesh.want(['s1', 's2', ...ids]);
  expect(lab.hub.breakLinks('s1', 's2')).toBe(2);
  lab.time.advance(50);
  expect(first.isUp('s2')).toBe(true);
  expect(first.traffic.dials - before).toBeLessThan(30);
  lab.time.advance(2_300);
  expect(new Set(dial.mock.calls.map(([, address]) => address)).size).toBe(302);
});

test('each ping passes on 16 changed addresses, until all have arrived', () => {
  const [lab, first, second] = pair();
  for (const id of ids.slice(0, 33)) first.learn(id, 'moved:1', 2);
  for (const count of [16, 32, 33]) {
    lab.time.advance(1_000);
    expect(ids.filter((id) => second.addressOf(id) === 'moved:1')).toHaveLength(count);
  }
});

test('a link does not retain the address book of its handshake', () => {
  using becomeUp = vi.spyOn(Link.prototype, 'becomeUp');
  pair();
  expect((becomeUp.mock.contexts as Link[]).map(({ hello }) => hello?.addressBook.length)).toEqual([
    0, 0, 0, 0,
  ]);
});

test('an announcement of the lineage reads only the record of its peer', () => {
  const { time: clock, random } = new MeshLab();
  let reads = 0;
  const peers = ids.map((id) => ({
    get storeId() {
      reads++;
      return id;
    },
    incarnation: 'i',
    announcedStart: 1,
    recorded: undefined,
  }));
  const stored = { starts: [], peers, evictedStart: 0 };
  const ledger = new LineageLedger({
    storage: { stored, sequence: () => 0, save: (_, done) => done(undefined) },
    clock,
    random,
    onSaved() {},
  });
  ledger.beginStart();
  reads = 0;
  expect(ledger.prepareAnnouncement({ storeId: 'p299', incarnation: 'i' })?.start).toBe(1);
  expect(reads).toBe(1);
});
