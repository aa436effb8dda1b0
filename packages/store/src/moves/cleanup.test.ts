import { DataGroup, ShardState, type ShardStatus } from '@flotilla/kv';
import { type ClusterConfig, type MoveEntry, type MoveIntent, MovePhase, MoveStep } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { dutyOf as dutyUnder, isPausedTooLate, MoveCleanup } from './cleanup.ts';
import type { MoveContext } from './context.ts';
import { moveTuning } from './tuning.ts';

const empty: ShardStatus = {
  shard: 0,
  state: ShardState.absent,
  fence: 0,
  hintGid: 0,
  hintEpoch: 0,
  moveId: 17,
  epoch: 3,
  generation: 5,
  revision: 90,
  timeFloor: 0,
  recordCount: 0,
  recordBytes: 0,
  rowCount: 0,
  openExport: undefined,
  staging: undefined,
};

const dutyOf = (shard: ShardStatus, config: ClusterConfig): MoveEntry | undefined =>
  dutyUnder(shard, config, moveTuning.indexBytesMax);

function config(number: number, moveId?: number, paused = false): ClusterConfig {
  const intent: MoveIntent | undefined =
    moveId === undefined ? undefined : { moveId, target: 2, phase: MovePhase.moving, paused, next: 0 };
  const shards = [{ owner: 1, epoch: 4, intent, pinned: false }];
  return { number, shards } as unknown as ClusterConfig;
}

describe.each([
  ['an importing copy', ShardState.importing, MoveStep.abort],
  ['a frozen copy', ShardState.frozen, MoveStep.forget],
] as const)('%s', (_what, state, step) => {
  const shard = { ...empty, state };

  test('is removed once a newer config has no intent for its move', () => {
    expect(dutyOf(shard, config(18))).toEqual({ step, moveId: 17, shard: 0 });
    expect(dutyOf(shard, config(40, 30))).toEqual({ step, moveId: 17, shard: 0 });
  });

  test('is kept while the intent exists', () => {
    expect(dutyOf(shard, config(18, 17))).toBeUndefined();
    expect(dutyOf(shard, config(400, 17))).toBeUndefined();
  });

  test('is kept under a config that is not newer than its move', () => {
    expect(dutyOf(shard, config(16))).toBeUndefined();
    expect(dutyOf(shard, config(17))).toBeUndefined();
  });
});

test('an unread change index is trimmed only when it exceeds the limit', () => {
  const open = { moveId: 30, r0: 40, bytes: moveTuning.indexBytesMax };
  const serving = { ...empty, state: ShardState.serving, openExport: open };
  expect(dutyOf(serving, config(31, 30))).toBeUndefined();
  const heavy = { ...serving, openExport: { ...open, bytes: moveTuning.indexBytesMax + 1 } };
  expect(dutyOf(heavy, config(31, 30))).toEqual({ step: MoveStep.trimExport, moveId: 30, shard: 0, to: 90 });
  expect(dutyOf({ ...heavy, openExport: { ...heavy.openExport, r0: 90 } }, config(31, 30))).toBeUndefined();
});

test('a frozen copy is kept unless the config has a later epoch', () => {
  expect(dutyOf({ ...empty, state: ShardState.frozen, epoch: 4 }, config(18))).toBeUndefined();
});

test('a pause comes too late for a move that has frozen its source', () => {
  const frozen = { ...empty, state: ShardState.frozen };
  expect(isPausedTooLate(frozen, config(18, 17, true))).toBe(true);
  expect(isPausedTooLate(frozen, config(18, 17))).toBe(false);
  expect(isPausedTooLate(frozen, config(40, 30, true))).toBe(false);
  expect(isPausedTooLate({ ...frozen, state: ShardState.serving }, config(18, 17, true))).toBe(false);
});

test('a serving or absent shard needs no cleanup', () => {
  expect(dutyOf({ ...empty, state: ShardState.serving }, config(50))).toBeUndefined();
  expect(dutyOf({ ...empty, state: ShardState.absent, fence: 17 }, config(50))).toBeUndefined();
});

/** A store that leads one group with one shard and records the cleanup actions. */
class Fixture {
  shard: ShardStatus = { ...empty, state: ShardState.frozen };
  config = config(18, 17);
  isAwake = false;
  readonly #done: string[] = [];
  readonly #duties: MoveCleanup;
  #now = 0;

  constructor() {
    const machine: unknown = Object.create(DataGroup.prototype, { shards: { value: () => [this.shard] } });
    const replicas = [{ machine, isServing: true, group: { gid: 1, incarnation: 1 } }];
    const host = {
      replicas: () => replicas,
      watch: () => () => (this.isAwake ? replicas : []),
      propose: () => this.#done.push('proposed'),
    };
    const command: MoveContext['command'] = ({ kind }, done) => {
      this.#done.push(kind);
      done({ ok: false } as never);
    };
    const world = { host, command, tuning: moveTuning, config: () => this.config, now: () => this.#now };
    this.#duties = new MoveCleanup(world as unknown as MoveContext);
  }

  nextSecond(): readonly string[] {
    this.#now += 1_000;
    this.#duties.tick();
    return this.#done.splice(0);
  }
}

describe('a group that has quiesced', () => {
  test('is scanned after each config change', () => {
    const fixture = new Fixture();
    expect([fixture.nextSecond(), fixture.nextSecond()]).toEqual([[], []]);
    fixture.config = config(19);
    expect(fixture.nextSecond()).toEqual(['proposed']);
  });

  test('is scanned under the same config once it has been active', () => {
    const fixture = new Fixture();
    fixture.nextSecond();
    fixture.shard = { ...fixture.shard, moveId: 5 };
    expect(fixture.nextSecond()).toEqual([]);
    fixture.isAwake = true;
    expect(fixture.nextSecond()).toEqual(['proposed']);
  });

  test('keeps reporting to the controller that a pause came too late', () => {
    const fixture = new Fixture();
    fixture.config = config(18, 17, true);
    expect([fixture.nextSecond(), fixture.nextSecond()]).toEqual([['tooLate'], ['tooLate']]);
  });
});
