import { VirtualTime } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import type { PeerLinks } from '@flotilla/ports';
import { expect, test } from 'vitest';
import { LogClock } from './log-clock.ts';

function setup(
  offsets: Readonly<Record<string, number | undefined>>,
  errors: Readonly<Record<string, number>> = {},
) {
  const time = new VirtualTime(1_000_000);
  const links = {
    clockOffsetMs: (storeId: string) => offsets[storeId],
    clockErrorMs: (storeId: string) => errors[storeId],
  } as unknown as PeerLinks;
  const logClock = new LogClock(time, links);
  logClock.observe(Object.keys(offsets));
  return { time, stamps: logClock };
}

const replica = {} as Replica;

test('a clock within two seconds of the median is used unchanged', () => {
  for (const offset of [0, 1_999, -1_999]) {
    const { stamps: logClock } = setup({ s2: offset, s3: offset });
    expect(logClock.nowMs()).toBe(1_000_000);
    expect(logClock.isTrusted).toBe(true);
  }
});

test('a fast clock is capped at the median plus two seconds; a slow clock is replaced by the median', () => {
  const ahead = setup({ s2: -60_000, s3: -60_000 });
  expect(ahead.stamps.nowMs()).toBe(1_000_000 - 58_000);
  expect(ahead.stamps.isTrusted).toBe(false);
  const behind = setup({ s2: 60_000, s3: 60_000 });
  expect(behind.stamps.nowMs()).toBe(1_060_000);
  expect(behind.stamps.aheadMs).toBe(-60_000);
});

test('only the offset beyond the error bound counts as skew', () => {
  const errors = { s2: 6_000, s3: 6_000 };
  expect(setup({ s2: -6_000, s3: -6_000 }, errors).stamps.aheadMs).toBe(0);
  expect(setup({ s2: -8_000, s3: -8_000 }, errors).stamps.isTrusted).toBe(true);
  expect(setup({ s2: -8_001, s3: -8_001 }, errors).stamps.isTrusted).toBe(false);
  expect(setup({ s2: 8_001, s3: 8_001 }, errors).stamps.aheadMs).toBe(-2_001);
  const peers = setup({ s2: 8_000, s3: -8_001, s4: 0, s5: 0 }, errors);
  expect([...peers.stamps.storesOff]).toEqual(['s3']);
});

test('imprecise samples do not restore trust in a fast clock, and precise ones do', () => {
  const [offsets, errors] = [
    { s2: -5_000, s3: -5_000 },
    { s2: 0, s3: 0 },
  ];
  const { stamps: logClock } = setup(offsets, errors);
  Object.assign(errors, { s2: 6_000, s3: 6_000 });
  logClock.observe(['s2', 's3']);
  expect([logClock.isTrusted, logClock.nowMs()]).toEqual([false, 997_000]);
  Object.assign(offsets, { s2: 0, s3: 0 });
  Object.assign(errors, { s2: 100, s3: 100 });
  logClock.observe(['s2', 's3']);
  expect(logClock.aheadMs).toBe(0);
});

test('a clock that jumps forward while the store is cut off is capped when the store returns', () => {
  const offsets = { s2: 0, s3: 0 };
  const { time, stamps: logClock } = setup(offsets);
  time.jumpWall(60_000);
  logClock.observe([]);
  Object.assign(offsets, { s2: -60_000, s3: -60_000 });
  logClock.observe(['s2', 's3']);
  expect(logClock.nowMs()).toBe(1_002_000);
});

test('one faulty peer clock has no effect, and a store without samples trusts its own', () => {
  expect(setup({ s2: 0, s3: 3_600_000 }).stamps.nowMs()).toBe(1_000_000);
  expect(setup({ s2: 0, s3: -3_600_000 }).stamps.nowMs()).toBe(1_000_000);
  expect(setup({ s2: undefined }).stamps.nowMs()).toBe(1_000_000);
});

test('the wait for a peer clock starts at the first observation', () => {
  const time = new VirtualTime();
  const logClock = new LogClock(time, {} as PeerLinks);
  time.advance(5_000);
  logClock.observe([]);
  time.advance(999);
  expect(logClock.isUncompared).toBe(true);
  time.advance(1);
  expect(logClock.isUncompared).toBe(false);
});

test('a forward clock jump between observations is capped', () => {
  const { time, stamps: logClock } = setup({ s2: 0, s3: 0 });
  time.jumpWall(3_600_000);
  expect(logClock.nowMs()).toBe(1_002_000);
  time.advance(50);
  expect(logClock.nowMs()).toBe(1_002_050);
});

test('timestamps of a group never decrease or fall behind applied entries', () => {
  const { time, stamps: logClock } = setup({});
  expect(logClock.next(replica, 0)).toBe(1_000_000);
  time.jumpWall(-5_000);
  expect(logClock.next(replica, 0)).toBe(1_000_000);
  expect(logClock.next(replica, 1_200_000)).toBe(1_200_000);
  expect(logClock.next(replica, 0)).toBe(1_200_000);
  expect(logClock.next({} as Replica, 7)).toBe(995_000);
});

test('log time that is ahead of all clocks advances more slowly until they catch up', () => {
  const { time, stamps: logClock } = setup({});
  logClock.advanceTo(1_100_000);
  expect(logClock.nowMs()).toBe(1_100_000);
  time.advance(100_000);
  expect(logClock.nowMs()).toBe(1_190_000);
  logClock.advanceTo(1_150_000);
  expect(logClock.nowMs()).toBe(1_190_000);
  time.advance(900_000);
  expect(logClock.nowMs()).toBe(2_000_000);
  time.advance(100_000);
  expect(logClock.nowMs()).toBe(2_100_000);
});

test('a fast clock that agreed with the first peer is capped when the other peers connect', () => {
  const offsets: Record<string, number> = { s2: 0 };
  const { stamps: logClock } = setup(offsets);
  Object.assign(offsets, { s3: -60_000, s4: -60_000, s5: -60_000 });
  logClock.observe(Object.keys(offsets));
  expect([logClock.isTrusted, logClock.nowMs()]).toEqual([false, 1_000_000 - 58_000]);
});

test('a fast clock stays capped while a slow peer is at times the only one', () => {
  const { stamps: logClock } = setup({ s2: -60_000, s3: -70_000 });
  for (let round = 0; round < 3; round++) {
    logClock.observe(['s3']);
    expect(logClock.nowMs()).toBe(1_000_000 - 58_000);
    logClock.observe(['s2', 's3']);
    expect(logClock.nowMs()).toBe(1_000_000 - 58_000);
  }
});
