import { must } from '@flotilla/base';
import { type AddressEntry, type Lineage, lineageLimits } from '@flotilla/wire';
import { beforeEach, describe, expect, test } from 'vitest';
import { type LabStore, MeshLab } from '../../contract/mesh-lab.ts';
import type { PeerMeshOptions } from '../peers/options.ts';

interface Disk {
  readonly storeId: string;
  readonly incarnation: string;
  sequence: number;
  lineage?: Lineage | undefined;
  book: readonly AddressEntry[];
  fault?: 'full' | 'hung' | undefined;
}

const IDS = ['s1', 's2', 's3'];
const MANY = 2 * lineageLimits.recentStarts;

let lab: MeshLab;
let running: Map<string, LabStore>;
let disks: [Disk, Disk, Disk];
let saves: number;

const emptyDisk = (storeId: string, incarnation = 'first'): Disk => ({
  storeId,
  incarnation,
  sequence: 0,
  book: [],
});
const on = (machine: string): LabStore => must(running.get(machine), machine);
const linksOf = (machine: string): string[] =>
  [...on(machine).host.up.values()].map(({ address }) => address).sort();
const conflictsOf = (machine: string): unknown[] =>
  on(machine)
    .fabric.peers()
    .map(({ lineageConflict }) => lineageConflict?.outdated);
const settle = (): void => void lab.time.advance(6_000);

function crash(...machines: string[]): void {
  for (const machine of machines) {
    running.get(machine)?.network.stop();
    running.get(machine)?.fabric.stop('at-once');
    running.delete(machine);
  }
}

/** Restarts the machine on that disk. The name of a machine is also its address. */
function start(disk: Disk, machine = disk.storeId, changes: Partial<PeerMeshOptions> = {}): void {
  crash(machine);
  const options: Partial<PeerMeshOptions> = {
    identity: { storeId: disk.storeId, incarnation: disk.incarnation },
    address: machine,
    seeds: IDS,
    addressBook: disk.book,
    onAddressBook: (book) => {
      disk.book = book;
    },
    onTwin: (reason) => expect.unreachable(reason),
    lineage: {
      stored: disk.lineage,
      sequence: () => disk.sequence,
      save: (lineage, done) => {
        saves++;
        lab.time.set(5, () => {
          if (running.get(machine) !== store || disk.fault === 'hung') return;
          if (disk.fault === undefined) disk.lineage = lineage;
          done(disk.fault && new Error('no space left on device'));
        });
      },
    },
  };
  const store = lab.store(disk.storeId, { ...options, ...changes }, machine);
  store.fabric.want(IDS);
  running.set(machine, store);
}

function commit(): void {
  for (const disk of disks) disk.sequence++;
  settle();
}

function expectFullMesh(machines = IDS): void {
  settle();
  for (const machine of machines) {
    expect(linksOf(machine)).toEqual(machines.filter((other) => other !== machine));
    expect(conflictsOf(machine)).toEqual([undefined, undefined]);
    expect(on(machine).events('data-directory-outdated')).toEqual([]);
  }
}

function expectS3Refused(): void {
  settle();
  expect(linksOf('s3')).toEqual([]);
  expect(linksOf('s1')).toEqual(['s2']);
  expect(conflictsOf('s3')).toEqual(['self', 'self']);
  expect(conflictsOf('s1')).toEqual([undefined, 'peer']);
  expect(on('s3').events('data-directory-outdated')[0]?.message).toMatch(/empty data directory/);
}

beforeEach(() => {
  lab = new MeshLab();
  running = new Map();
  saves = 0;
  disks = [emptyDisk('s1'), emptyDisk('s2'), emptyDisk('s3')];
  for (const disk of disks) start(disk);
  commit();
});

describe('a rolled-back store is refused', () => {
  test('when the copy lacks a start, however often it restarts and commits', () => {
    const copy = { ...disks[2] };
    start(disks[2]);
    settle();
    for (let round = 0; round < MANY; round++) {
      start(copy);
      copy.sequence += 100;
      expectS3Refused();
      expect(on('s3').host.heard).toEqual([]);
    }
  });

  test('when the copy was taken while it ran, also by peers that have restarted', () => {
    const copy = { ...disks[2] };
    commit();
    crash(...IDS);
    for (const disk of [disks[0], disks[1], copy]) start(disk);
    expectS3Refused();
  });

  test('when its memory was rolled back too', () => {
    commit();
    disks[2].sequence--;
    for (const peer of ['s1', 's2']) lab.hub.breakLinks('s3', peer);
    settle();
    disks[2].sequence += 100;
    expectS3Refused();
  });

  test('when the copy has no lineage', () => {
    start({ ...disks[2], lineage: undefined });
    expectS3Refused();
  });

  test('until it is wiped, and again if the copy returns after that', () => {
    const copy = { ...disks[2] };
    commit();
    start(copy);
    expectS3Refused();
    start(emptyDisk('s3', 'second'));
    expectFullMesh();
    start(copy);
    expectS3Refused();
  });
});

describe('no store is refused', () => {
  test('after a crash loop while a peer is absent', () => {
    crash('s1');
    for (let round = 0; round < 2 * MANY; round++) {
      start(disks[2]);
      disks[2].sequence++;
      lab.time.advance(lab.random.below(100));
    }
    start(disks[0]);
    expectFullMesh();
  });

  test.each(['full', 'hung'] as const)('after a start that a %s disk never saved', (fault) => {
    disks[2].fault = fault;
    start(disks[2]);
    expectFullMesh();
    disks[2].fault = undefined;
    start(disks[2]);
    expectFullMesh();
  });

  test('when all are restored, at new addresses, from copies taken while all were stopped', () => {
    crash(...IDS);
    const copies = structuredClone(disks);
    for (const disk of disks) start(disk);
    commit();
    crash(...IDS);
    const seeds = IDS.map((id) => `new-${id}`);
    for (const copy of copies) start(copy, `new-${copy.storeId}`, { seeds });
    expectFullMesh(seeds);
  });

  test('through a downgrade to a release without lineage and another upgrade', () => {
    start(disks[2], 's3', { lineage: undefined });
    commit();
    expectFullMesh();
    start(disks[2]);
    expectFullMesh();
  });
});

describe('clones of a majority', () => {
  const seeds = ['c1', 'c2'];

  beforeEach(() => {
    const copies = structuredClone(disks);
    commit();
    start(copies[0], 'c1', { seeds });
    start(copies[1], 'c2', { seeds });
    settle();
    expect(linksOf('c1')).toEqual(['c2']);
  });

  test('neither stop an original that dials them nor enter its address book', () => {
    crash(...IDS);
    start(disks[0], 's1', { seeds });
    lab.time.advance(60_000);
    expect(on('s1').host.heard).toEqual([]);
    expect(disks[0].book.map(({ address }) => address)).toEqual(IDS);
    start(disks[1]);
    start(disks[2]);
    expectFullMesh();
  });

  test('do not capture an original that is wiped', () => {
    crash(...IDS);
    start(emptyDisk('s3', 'second'));
    settle();
    start(disks[0]);
    start(disks[1]);
    expectFullMesh();
  });
});

test('an idle cluster saves nothing, and a busy store saves once in three seconds', () => {
  saves = 0;
  lab.time.advance(60_000);
  expect(saves).toBe(0);
  for (let step = 0; step < 300; step++) {
    for (const disk of disks) disk.sequence++;
    lab.time.advance(100);
  }
  expect(saves).toBe(10 * disks.length);
});
