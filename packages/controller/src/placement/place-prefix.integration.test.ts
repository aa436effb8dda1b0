import { must, Prng, utf8Encode, Writer, Xxh64 } from '@flotilla/base';
import {
  diffConfig,
  features,
  type GroupRecord,
  MovePhase,
  namedReplicas,
  readConfig,
  shardOf,
  writeConfig,
} from '@flotilla/wire';
import { prefixPlacementLimits } from '@flotilla/wire/internal/prefix-placements';
import { expect, test } from 'vitest';
import { type ControllerCommand, parseControllerCommand } from '../commands/command.ts';
import { incarnationName } from '../commands/set-format.ts';
import { encodeLoads } from '../planner/loads.ts';
import { ControllerHarness, joinCommand, refusedBy, storeRecord } from '../testing/harness.ts';

const format = features.prefixPlacement;
const EU = ['s4', 's5', 's6', 's7'];
const SHARDS = 8;
const REBALANCE: ControllerCommand = { kind: 'rebalance', loads: new Uint8Array(0) };

function shardFor(key: string, count = SHARDS): number {
  return shardOf(utf8Encode(key), count, new Xxh64());
}

function place(prefix: string, ...regions: string[]): ControllerCommand {
  return { kind: 'placePrefix', prefix, regions: regions.length > 0 ? regions : undefined };
}

function confine(scope: number, ...regions: string[]): ControllerCommand {
  return { kind: 'setPlacement', scope, policy: regions.length > 0 ? { regions } : undefined };
}

function register(
  storeId: string,
  region: string,
  addressVersion: number,
  incarnation?: string,
): ControllerCommand {
  return { kind: 'registerStore', ...storeRecord(storeId, incarnation), addressVersion, region, format };
}

/** Group 1 is in us and has the shard of `{eu}/`. Group 2 is confined to eu. */
function cluster(): ControllerHarness {
  const harness = new ControllerHarness();
  harness.bootstrap(SHARDS, 7);
  harness.ok({ kind: 'setFormat', format, incarnations: harness.config.stores.map(incarnationName) });
  for (const { storeId } of harness.config.stores)
    harness.ok(register(storeId, EU.includes(storeId) ? 'eu' : 'us', 1));
  harness.ok(confine(2, 'eu'));
  harness.ok(joinCommand({ 1: 's1 s2 s3', 2: 's4 s5 s6' }));
  harness.ok({ kind: 'move', shard: shardFor('{eu}/'), gid: 1 });
  harness.settleAll();
  return harness;
}

function placed(): ControllerHarness {
  const harness = cluster();
  harness.ok(place('{eu}/', 'eu'));
  harness.settleAll();
  return harness;
}

function refusal(harness: ControllerHarness, command: ControllerCommand): string {
  return refusedBy(harness, () => harness.run(command)).message;
}

test('a rule moves its keys and receipts into the pool, and the other shards out', () => {
  const harness = placed();
  expect(harness.sizes()).toEqual({ 1: 7, 2: 1 });
  for (const key of ['{eu}/a', '{eu}/{b}', 'flotilla/request/{eu}/id'])
    expect(harness.config.shards[shardFor(key)]?.owner).toBe(2);
  expect(harness.ok(place('{eu}/', 'eu')).changed).toBe(false);
  harness.ok({ kind: 'leave', gids: [1] });
  expect(harness.sizes()).toEqual({ 1: 0, 2: 8 });
});

test('a group that joins with a rule receives only the placed shard', () => {
  const harness = cluster();
  const group = { gid: 3, stores: ['s1', 's2', 's3'] };
  const command: ControllerCommand = { kind: 'placePrefix', prefix: '{us}/', regions: ['us'], group };
  expect(refusal(harness, command)).toContain('group 3 cannot hold');
  harness.ok(confine(3, 'us'));
  harness.ok(command);
  expect([harness.open().length, harness.sizes()[3]]).toEqual([1, 1]);
  expect(harness.ok(command).changed).toBe(false);
});

test('a group that joins for a placed prefix receives it from the other group of the pool', () => {
  const harness = placed();
  harness.ok(confine(3, 'eu'));
  const group = { gid: 3, stores: ['s5', 's6', 's7'] };
  harness.ok({ kind: 'placePrefix', prefix: '{eu}/', regions: ['eu'], group });
  harness.settleAll();
  expect(harness.sizes()).toEqual({ 1: 7, 2: 0, 3: 1 });
  expect(harness.ok(REBALANCE).changed).toBe(false);
});

test('a shard that an operator has moved into the pool stays there', () => {
  const harness = placed();
  harness.ok({ kind: 'move', shard: (shardFor('{eu}/') + 1) % SHARDS, gid: 2 });
  for (const command of [REBALANCE, place('{eu}/', 'eu')]) expect(harness.ok(command).changed).toBe(false);
});

test('rules survive a restart, and only changed ones are in a delta', () => {
  const harness = cluster();
  for (const command of [place('{eu}/', 'eu'), confine(9, 'us'), place('{eu}/'), REBALANCE]) {
    const before = harness.config;
    harness.ok(command);
    const { config } = harness;
    const out = new Writer();
    writeConfig(out, config);
    harness.reload();
    expect([harness.config, readConfig(out.finish())]).toEqual([config, config]);
    expect(diffConfig(before, config).extensions?.prefixPlacements !== undefined).toBe(
      command.kind === 'placePrefix',
    );
  }
  expect(harness.sizes()).toEqual({ 1: 4, 2: 4 });
  expect(() => parseControllerCommand({ kind: 'placePrefix', prefix: '{eu}/' }, format - 1)).toThrow(
    'command.kind',
  );
});

test.each<[string, ControllerCommand]>([
  ['has no hash tag', place('eu/', 'eu')],
  ['has no hash tag', place('', 'eu')],
  ['has no hash tag', place('{}{eu}', 'eu')],
  ['has no hash tag', place('{eu', 'eu')],
  ['256 bytes', place('{a}'.padEnd(257, 'x'), 'eu')],
  ['overlaps', place('{eu}/a', 'eu')],
  ['overlaps', place('{eu}', 'eu')],
  ['shares shard', place('other/{eu}', 'us')],
  ['no store is in region ap', place('{eu}/', 'ap')],
  ['no group can hold', place('{eu}/', 'eu', 'us')],
  ['group 1 with no policy', { kind: 'move', shard: shardFor('{eu}/'), gid: 1 }],
  ['no group would be left', { kind: 'leave', gids: [2] }],
  ['a replica on s1 (us)', { kind: 'setLearners', gid: 2, stores: ['s1'] }],
  ['group 2 with no policy', confine(2)],
  ['group 2 with no policy', confine(2, 'eu', 'us')],
  ['a replica on s4 (us)', register('s4', 'us', 2)],
  ['a replica on s4 (us)', register('s4', 'us', 1, 'empty')],
])('is refused with "%s": %j', (text, command) => {
  expect(refusal(placed(), command)).toContain(text);
});

test('the move into the pool cannot be cancelled, and its source can still change', () => {
  const harness = cluster();
  const moveId = harness.ok(place('{eu}/', 'eu')).configNumber;
  expect(refusal(harness, { kind: 'cancel', moveId, shard: undefined })).toContain('must stay in eu');
  harness.ok({ kind: 'drain', store: 's1' });
});

/** Group 3 is in eu without a policy, and has the shard of `{eu}/`. The stores in us have fewer replicas than s4. */
function ownedWithinRegion(): ControllerHarness {
  const harness = cluster();
  harness.ok(joinCommand({ 3: 's5 s6 s7', 4: 's4 s5 s6', 5: 's4 s5 s6' }));
  harness.settleAll();
  harness.ok({ kind: 'move', shard: shardFor('{eu}/'), gid: 3 });
  harness.settleAll();
  return harness;
}

test.each<ControllerCommand>([
  { kind: 'replace', gid: 3, from: 's7', to: 's1', damaged: undefined },
  { kind: 'setLearners', gid: 3, stores: ['s1'] },
])('a former owner within the regions stays there until the shard has left: $kind', (command) => {
  const harness = ownedWithinRegion();
  harness.ok(place('{eu}/', 'eu'));
  expect(refusal(harness, command)).toMatch(/group 3 with a replica elsewhere.*wait for that move/);
  harness.settleAll();
  expect(harness.ok(command).changed).toBe(true);
});

function changeOfOwner({ config }: ControllerHarness): GroupRecord['change'] {
  return config.groups.find(({ gid }) => gid === 3)?.change;
}

test.each<ControllerCommand>([
  { kind: 'drain', store: 's7' },
  { kind: 'drain', store: 's7', unavailable: ['s4'] },
  { kind: 'setReplicas', gid: 3, stores: ['s1', 's5', 's6'], unavailable: [] },
])('a copy to another region starts when the shard has left or the rule is removed: %j', (command) => {
  for (const isRemoved of [false, true]) {
    const harness = ownedWithinRegion();
    harness.ok(place('{eu}/', 'eu'));
    harness.ok(command);
    expect(changeOfOwner(harness)).toBeUndefined();
    if (isRemoved) harness.ok(place('{eu}/'));
    else harness.settleAll();
    expect(changeOfOwner(harness)?.add.storeId).toBe('s1');
  }
});

test.each([[[]], [['s2']]])(
  'a step that was ordered before the rule waits too, with read replicas on %j',
  (stores) => {
    const harness = ownedWithinRegion();
    harness.ok({ kind: 'setLearners', gid: 3, stores });
    harness.ok({ kind: 'setReplicas', gid: 3, stores: ['s4', 's5', 's6', 's7', 's1'], unavailable: [] });
    harness.ok(place('{eu}/', 'eu'));
    harness.ok({ kind: 'setLearners', gid: 3, stores: [] });
    const first = must(changeOfOwner(harness), 'the first step is open');
    expect(first.add.storeId).toBe('s4');
    const { incarnation } = must(
      harness.config.groups.find(({ gid }) => gid === 3),
      'the owner exists',
    );
    harness.ok({ kind: 'membersChanged', gid: 3, incarnation, id: first.id });
    expect(changeOfOwner(harness)).toBeUndefined();
    harness.settleAll();
    expect(changeOfOwner(harness)?.add.storeId).toBe('s1');
  },
);

test('the number of rules is limited', () => {
  const harness = cluster();
  for (let at = 0; at < prefixPlacementLimits.rules; at++)
    harness.ok(place(`{${at}}`.padEnd(256, 'x'), 'eu'));
  expect(refusal(harness, place('{eu}/', 'eu'))).toContain('64 prefixes');
});

test.each(['', '{eu}/', '{eu}/logs/'])(
  'a tiering rule for "%s" and the placement exclude each other',
  (prefix) => {
    const commands: ControllerCommand[] = [{ kind: 'tierSet', prefix, afterMs: 0 }, place('{eu}/', 'eu')];
    for (const [first, second] of [commands, commands.toReversed()]) {
      const harness = cluster();
      harness.ok({ kind: 'tierInit', destination: '/cold' });
      harness.ok(must(first, 'a command'));
      expect(refusal(harness, must(second, 'a command'))).toContain('would offload');
    }
  },
);

test('a recall exempts a placed prefix from a broader tiering rule, and must then stay', () => {
  const harness = placed();
  harness.ok({ kind: 'tierInit', destination: '/cold' });
  harness.ok({ kind: 'tierRecall', prefix: '{eu}/' });
  harness.ok({ kind: 'tierSet', prefix: '', afterMs: 0 });
  expect(refusal(harness, { kind: 'tierUnset', prefix: '{eu}/' })).toContain('would offload');
});

function randomRequest(harness: ControllerHarness, random: Prng): ControllerCommand {
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)] as T;
  const { shards, number } = harness.config;
  const [gid, store] = [1 + random.below(4), `s${1 + random.below(7)}`];
  const shard = shardFor('{eu}/', shards.length);
  const stores = pick(['s1 s2 s3', 's4 s5 s6', 's5 s6 s7', 's3 s4 s5']);
  return pick<ControllerCommand>([
    random.chance(0.8) ? place('{eu}/', 'eu') : place('{eu}/'),
    random.chance(0.7) ? confine(gid, 'eu') : confine(gid),
    joinCommand({ [gid]: stores }),
    { kind: 'leave', gids: [gid] },
    { kind: 'move', shard, gid },
    { kind: pick(['cancel', 'pause'] as const), moveId: shards[shard]?.intent?.moveId ?? 0, shard },
    { kind: 'rebalance', loads: encodeLoads(shards.map(() => ({ work: random.below(30) ** 3, bytes: 0 }))) },
    { kind: 'setLearners', gid, stores: pick([[], [store]]) },
    { kind: 'setReplicas', gid, stores: stores.split(' '), unavailable: [] },
    { kind: pick(['drain', 'undrain', 'undrain'] as const), store },
    register(store, EU.includes(store) === random.chance(0.9) ? 'eu' : 'us', number),
    { kind: 'doubleShards', from: SHARDS },
  ]);
}

/** A refused report would leave its move or membership change open forever, so each must succeed. */
function randomReport(harness: ControllerHarness, random: Prng): void {
  const { id = 0, pending = [] } = harness.config.extensions?.doubling ?? {};
  for (const gid of pending) harness.ok({ kind: 'groupSplit', id, gid });
  const kind = (['done', 'cancelled', 'tooLate'] as const)[random.below(3)] ?? 'done';
  harness.ok({
    kind,
    moves: harness
      .open()
      .filter(
        ({ shard }) =>
          kind !== 'cancelled' || harness.config.shards[shard]?.intent?.phase === MovePhase.cancelling,
      ),
  });
  if (random.chance(0.5)) harness.endChanges();
}

function isInEu({ config: { shards, groups, stores } }: ControllerHarness): boolean {
  const { owner, intent } = must(shards[shardFor('{eu}/', shards.length)], 'the shard');
  return groups
    .filter(({ gid }) => gid === owner || gid === intent?.target)
    .flatMap(namedReplicas)
    .every((replica) => stores.find(({ storeId }) => storeId === replica.storeId)?.region === 'eu');
}

test('under random commands, a placed prefix reaches its region and stays, and no report or plan is refused', () => {
  let checks = 0;
  for (let seed = 1; seed <= 20; seed++) {
    const [harness, random] = [cluster(), new Prng(seed)];
    let hasArrived = false;
    for (let step = 0; step < 200; step++) {
      const command = randomRequest(harness, random);
      const answer = harness.run(command);
      if (command.kind === 'join' || command.kind === 'rebalance')
        expect(answer.message, `seed ${seed}`).not.toContain('must stay');
      if (random.chance(0.15)) randomReport(harness, random);
      const { shards, extensions } = harness.config;
      hasArrived ||= shards[shardFor('{eu}/', shards.length)]?.intent === undefined;
      hasArrived &&= extensions?.prefixPlacements?.length === 1;
      if (!hasArrived) continue;
      expect(isInEu(harness), `seed ${seed}, step ${step}`).toBe(true);
      checks++;
    }
  }
  expect(checks).toBeGreaterThan(1_000);
});
