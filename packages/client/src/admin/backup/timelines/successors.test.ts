import { expect, test } from 'vitest';
import { newPointName } from '../points/catalog.ts';
import type { Entry } from '../succession/record.ts';
import { chain, modelOf } from './model.fixture.ts';
import type { Chain, Instant, Model } from './model.ts';
import { planPrune } from './retention.ts';
import { select } from './select.ts';
import type { Request } from './select-timeline.ts';

const ids = new Map<number, string>();

/** The ID of the point at a time. */
function at(time: number): string {
  return ids.get(time) ?? '';
}

/** The ancestries do not reach back to earlier backups, so only `from` separates the periods of a cluster. */
function backup(clusterId: string, times: string, from?: number): Chain {
  const since = Number.parseInt(times, 10);
  const own = chain(`19700101T000000.000Z-${`${since}`.padStart(8, '0')}`, times, clusterId);
  const [start, ...rest] = own.instants;
  const points = rest.map(
    (each): Instant => ({ ...each, id: newPointName(start.id, undefined, each.time, false).id }),
  );
  for (const { id, time } of points) ids.set(time, id);
  const restoredFrom = from === undefined ? undefined : at(from);
  return { ...own, instants: [start, ...points], ancestry: { ancestors: [], since, restoredFrom } };
}

function takeover(successorId: string, time: number, change: object = {}): Entry {
  const tag = `${successorId}-${time}`;
  const point = { id: at(time), time };
  return {
    kind: 'takeover',
    name: tag,
    tag,
    time,
    predecessors: [],
    successorId,
    point,
    isExplicit: true,
    ...change,
  };
}

function model(chains: readonly Chain[], records: Record<string, Entry[]> = {}): Model {
  return modelOf(chains, new Map(Object.entries(records)));
}

function chosen(from: Model, request: Request = {}): number {
  return select(from, request).chosen.time;
}

function pruned(from: Model, keep: number): number[] {
  return planPrune(from, { keep, now: 999 }).removed.map((id) => Number(id.slice(-8)));
}

// B starts with A's point 22, while A continues until 70. A returns with B's point 61.
const a = [backup('A', '10 11'), backup('A', '20 21 22 30'), backup('A', '31 32 70')];
const b = [backup('B', '40 41', 22), backup('B', '50 51', 22), backup('B', '60 61', 22)];
const again = backup('A', '80 81', 61);
const there = { A: [takeover('B', 22)] };
const andBack = { ...there, B: [takeover('A', 61)] };

test('a selection follows a recorded successor, and needs a name for the later writes of the former primary', () => {
  expect(() => chosen(model([...a, ...b]))).toThrow('no takeover between them is recorded');
  const linked = model([...a, ...b], there);
  for (const timeline of [undefined, 'B']) {
    expect([undefined, 51, 22].map((time) => chosen(linked, { time, timeline }))).toEqual([61, 51, 22]);
    expect(() => chosen(linked, { time: 30, timeline })).toThrow(`--timeline 00000031 for`);
  }
  expect(() => chosen(linked, { timeline: 'B', backupId: a[2]?.backup.id })).toThrow(
    'is not in the timeline',
  );
  expect(select(linked, { timeline: 'A' })).toMatchObject({
    chosen: { time: 70 },
    warnings: [expect.stringContaining('the current timeline is 00000060')],
  });
});

test('a cluster that is the primary again has a new timeline', () => {
  const linked = model([...a, ...b, again], andBack);
  for (const request of [{}, { timeline: 'A' }, { liveId: 'A' }]) expect(chosen(linked, request)).toBe(81);
  expect(chosen(linked, { time: 51, liveId: 'A' })).toBe(51);
  expect(chosen(linked, { timeline: '00000031' })).toBe(70);
  expect(chosen(model([...a, ...b], andBack), { liveId: 'A' })).toBe(61);
  // B's backups were removed, or are in another destination together with its records.
  for (const records of [andBack, there]) expect(chosen(model([...a, again], records))).toBe(81);
  // A was promoted in a drill.
  expect(() => chosen(model([...a, ...b, again], there))).toThrow('2 timelines');
  expect(() => chosen(model([...a, again]))).toThrow('2 timelines');
});

test('a successor without a backup is reported', () => {
  expect(() => chosen(model(a, there))).toThrow(`--id ${at(22)} without --at`);
  const { warnings } = select(model(a, { A: [takeover('B', 70)] }), {});
  expect(warnings).toEqual([expect.stringContaining('has no backup in this destination')]);
  // The heartbeats of a demoted cluster cover times at which its successor had other data.
  const switched = model(a, { A: [takeover('B', 22, { isExplicit: false })] });
  expect([22, 25].map((time) => select(switched, { time }).warnings.length)).toEqual([0, 1]);
});

test.each([true, false])('a takeover without a point is followed (explicit: %s)', (isExplicit) => {
  expect(chosen(model([...a, ...b], { A: [takeover('B', 22, { point: undefined, isExplicit })] }))).toBe(61);
});

test('a restore of an old point replaces the last primary', () => {
  const linked = model([...a, ...b, backup('C', '90 91', 11)], {
    ...there,
    B: [takeover('C', 11, { time: 40 })],
  });
  expect(chosen(linked)).toBe(91);
  expect(() => chosen(linked, { time: 51 })).toThrow('--timeline 00000060');
  expect(pruned(linked, 3)).toEqual([]);
});

test.each<[string, Record<string, Entry[]>]>([
  ['conflict', { A: [takeover('B', 22), takeover('C', 22)] }],
  ['is corrupt', { A: [{ kind: 'takeover', name: 'x', tag: 'x', time: 22, problem: 'x is corrupt' }] }],
  ['cycle', { ...there, B: [takeover('A', 61, { point: undefined })] }],
])('records are reported and not followed: %s', (text, records) => {
  for (const chains of [a, [...a, ...b]]) {
    const linked = model(chains, records);
    expect(linked.findings[0]).toContain(text);
    expect(() => chosen(linked)).toThrow(text);
    expect(chosen(linked, { timeline: 'A' })).toBe(70);
    expect(pruned(linked, 3)).toEqual([]);
  }
});

test('the backups of a successor replace only those before its point', () => {
  expect(pruned(model([...a, ...b]), 3)).toEqual([]);
  expect(pruned(model([...a, ...b], there), 3)).toEqual([10]);
  expect(pruned(model([...a, ...b, again], andBack), 1)).toEqual([10, 40, 50]);
  expect(planPrune(model([...a, ...b], there), { keep: 1, keepForMs: 59, now: 70 }).removed).toEqual([]);
});

test('a running backup of the former primary does not stop a restore of its successor', () => {
  const running = {
    state: 'incomplete',
    id: '19700101T000000.000Z-00000069',
    fileBytes: 0,
    modifiedAt: 0,
  } as const;
  const withPoint = (time: number): Model => ({
    ...model([...a, ...b], there),
    unplaced: [{ backup: running, pointTimes: [time], isCopied: false }],
  });
  expect(chosen(withPoint(70))).toBe(61);
  expect(() => chosen(withPoint(71))).toThrow('has no manifest');
});
