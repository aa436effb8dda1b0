import { assert, Prng } from '@flotilla/base';
import { applyConfigDelta, diffConfig, MovePhase } from '@flotilla/wire';
import { expect, test } from 'vitest';
import type { ControllerCommand } from '../commands/command.ts';
import { encodeLoads } from '../planner/loads.ts';
import { ControllerHarness, storeRecord } from '../testing/harness.ts';

function randomCommand(random: Prng, harness: ControllerHarness): ControllerCommand {
  const storeId = `s${1 + random.below(9)}`;
  const gid = (): number => 1 + random.below(12);
  const shard = random.below(32);
  const open = harness.open();
  const moveId = open[random.below(open.length)]?.moveId ?? random.below(5);
  switch (random.below(13)) {
    case 0: {
      const store = storeRecord(storeId, `${storeId}-${'abc'[random.below(3)]}`);
      const addressVersion = random.below(4);
      return { kind: 'registerStore', ...store, addressVersion, address: `${storeId}:${random.below(2)}` };
    }
    case 1:
    case 2: {
      const groups = Array.from({ length: 1 + random.below(3) }, () => ({
        gid: gid(),
        stores: Array.from({ length: 1 + random.below(2) }, () => `s${1 + random.below(3)}`),
      }));
      return { kind: 'join', groups };
    }
    case 3:
    case 4: {
      const kind = (['done', 'cancelled', 'tooLate'] as const)[random.below(3)] ?? 'done';
      const moves = harness.config.shards.flatMap(({ intent }, shard) =>
        random.chance(0.3) ? [{ shard, moveId: intent?.moveId ?? random.below(5) }] : [],
      );
      return { kind, moves };
    }
    case 5:
      return { kind: 'leave', gids: [gid()] };
    case 6: {
      const kind = (['cancel', 'pause', 'resume'] as const)[random.below(3)] ?? 'cancel';
      return { kind, moveId, shard: random.chance(0.5) ? shard : undefined };
    }
    case 8:
      return { kind: random.chance(0.6) ? 'drain' : 'undrain', store: storeId };
    case 9: {
      const to = `s${1 + random.below(4)}`;
      return random.chance(0.8)
        ? { kind: 'replace', gid: gid() - 1, from: storeId, to, damaged: 1 + random.below(3) }
        : { kind: 'cancelReplace', gid: gid() };
    }
    case 10:
    case 11: {
      const group = harness.groups()[random.below(3)] ?? harness.config.controller;
      const id = group.change?.id ?? random.below(9);
      const kind = random.chance(0.7) ? 'membersChanged' : 'membersUnchanged';
      return { kind, gid: group.gid, incarnation: group.incarnation, id };
    }
    case 7: {
      const loads = harness.config.shards.map(() => ({
        work: random.below(10) ** 4,
        bytes: random.below(2 ** 32),
      }));
      return { kind: 'rebalance', loads: encodeLoads(random.chance(0.8) ? loads : []) };
    }
    default: {
      const policy = {
        auto: random.chance(0.5),
        moveBytesPerSecond: undefined,
        movesPerStore: random.below(9),
      };
      return random.chance(0.2) ? { kind: 'policy', ...policy } : { kind: 'move', shard, gid: gid() };
    }
  }
}

test('a replica reloaded at random points returns the same responses and holds the same rows', {
  timeout: 30_000,
}, () => {
  for (let seed = 0; seed < 12; seed++) {
    const random = new Prng(seed);
    const steady = new ControllerHarness({ prefix: Uint8Array.of(1) });
    const restarted = new ControllerHarness({ prefix: Uint8Array.of(200, 255, 255) });
    for (const harness of [steady, restarted]) harness.bootstrap(32, 3);
    for (let step = 0; step < 150; step++) {
      const command = randomCommand(random, steady);
      const requestId = random.chance(0.5) ? `r${random.below(20)}` : '';
      const stamp = 1_000_000 + random.below(1000) * step;
      const before = steady.config;
      const [first, second] = [steady, restarted].map((harness) => {
        harness.stamp = stamp;
        return harness.run(command, requestId);
      });
      expect(second).toEqual(first);
      if (first?.ok !== true) expect(steady.config).toBe(before);
      if (random.chance(0.2)) restarted.reload();
      if (steady.config !== before) expect(restarted.config).toEqual(steady.config);
    }
    expect(restarted.state()).toEqual(steady.state());
  }
});

test('a replica copied to another prefix behaves identically', () => {
  const random = new Prng(99);
  const source = new ControllerHarness({ prefix: Uint8Array.of(1) });
  source.bootstrap(32, 3);
  for (let step = 0; step < 60; step++) source.run(randomCommand(random, source), `r${step}`);
  const copy = new ControllerHarness({ prefix: Uint8Array.of(9, 9, 9, 9) });
  for (const [key, value] of source.store.dump(source.prefix)) {
    copy.store.put(Uint8Array.of(...copy.prefix, ...key), value);
  }
  copy.reload();
  copy.index = source.index;
  for (let step = 0; step < 60; step++) {
    const command = randomCommand(random, source);
    expect(copy.run(command, `r${30 + step}`)).toEqual(source.run(command, `r${30 + step}`));
  }
  expect(copy.state()).toEqual(source.state());
});

test('config numbers are consecutive, epochs follow ownership and deltas reproduce each config', () => {
  const random = new Prng(5);
  const harness = new ControllerHarness();
  harness.bootstrap(16, 3);
  for (let step = 0; step < 330; step++) harness.run(randomCommand(random, harness));
  const last = harness.config.number;
  expect(last).toBeGreaterThan(100);
  for (let number = 2; number <= last; number++) {
    const [from, to] = [harness.group.configAt(number - 1), harness.group.configAt(number)];
    if (from === undefined || to === undefined) throw new Error(`config ${number} is missing`);
    expect(to.number).toBe(number);
    expect(to.atMs).toBeGreaterThanOrEqual(from.atMs);
    expect(applyConfigDelta(from, diffConfig(from, to))).toEqual(to);
    for (const group of to.groups) expect(group.incarnation).toBeLessThanOrEqual(number);
    for (const [shard, record] of to.shards.entries()) {
      const former = from.shards[shard];
      assert(
        record.epoch - (former?.epoch ?? 0) === (record.owner === former?.owner ? 0 : 1),
        () => `epoch ${record.epoch} of shard ${shard} in config ${number}`,
      );
    }
  }
});

test('shards reference only existing groups, and new moves never target a leaving group', () => {
  const random = new Prng(6);
  const harness = new ControllerHarness();
  harness.bootstrap(16, 3);
  for (let step = 0; step < 600; step++) {
    const before = harness.config;
    harness.run(randomCommand(random, harness));
    const gids = harness.config.groups.map((group) => group.gid);
    const staying = harness.config.groups.filter((group) => !group.leaving).map((group) => group.gid);
    for (const [shard, { owner, intent }] of harness.config.shards.entries()) {
      const context = (): string => `shard ${shard} in ${JSON.stringify(harness.config)}`;
      assert(owner === 0 || gids.includes(owner), context);
      if (intent === undefined) continue;
      const { target, next } = intent;
      assert(target !== owner && gids.includes(target), context);
      assert(next === 0 || gids.includes(next), context);
      const former = before.shards[shard]?.intent;
      if (intent.moveId === former?.moveId) {
        assert(target === former.target, context);
        assert(next === 0 || next === former.next || staying.includes(next), context);
      } else {
        assert(intent.moveId === harness.config.number && staying.includes(target), context);
        assert(next === 0 && intent.phase === MovePhase.moving && !intent.paused, context);
      }
    }
  }
});
