import { expect, test } from 'vitest';
import { group, status } from '../../testing/status.ts';
import { pinAdvice } from './pin-advice.ts';

const MIB = 2 ** 20;

interface Shard {
  readonly gid: number;
  readonly pinned?: boolean;
  readonly bytes?: number;
  readonly operations?: number;
  readonly obstacle?: string;
}

const RANGES = { isRange: true, auto: true, secondLeader: 's2' };
const HASHED = { isRange: false };

function adviceFor(shards: readonly Shard[], change: Partial<typeof RANGES>): ReturnType<typeof pinAdvice> {
  const { isRange, auto, secondLeader } = { ...RANGES, ...change };
  const config = {
    shards,
    groups: [{ gid: 1 }, { gid: 2 }],
    origins: isRange ? [] : undefined,
    policy: { auto, autoSplit: isRange },
  };
  const listed = shards.map(({ bytes = 0, operations = 0, ...others }, shard) => ({
    ...others,
    shard,
    usage: { keys: 0, bytes, operations },
  }));
  const groups = [1, 2].map((gid) => {
    const operations = listed.reduce((sum, each) => sum + (each.gid === gid ? each.usage.operations : 0), 0);
    return group(gid, { operations, leader: gid === 1 ? 's1' : secondLeader });
  });
  return pinAdvice(
    { config: async () => config as never, shards: async () => listed as never },
    status({ groups }),
  );
}

const pins = (count: number, usage: Partial<Shard> = {}): Shard[] =>
  new Array(count).fill({ gid: 1, pinned: true, ...usage });
const LARGE = { bytes: 60 * MIB };

test.each<[string, Shard[], Partial<typeof RANGES>, string[]]>([
  ['inherited pins', pins(32, LARGE), {}, ['--all']],
  [
    'a pin in another group too',
    [...pins(8, LARGE), ...pins(1, { bytes: 61 * MIB }), ...pins(1, { gid: 2 })],
    {},
    ['8'],
  ],
  ['small ranges', pins(32, { bytes: MIB }), {}, []],
  ['one large range', [...pins(1, { bytes: 900 * MIB }), ...pins(1, LARGE)], {}, []],
  ['pins within the share of their group', [...pins(4, LARGE), { gid: 2, bytes: 200 * MIB }], {}, []],
  ['uneven groups without pins', pins(32, { ...LARGE, pinned: false }), {}, []],
  ['too many hashed shards', [...pins(3), { gid: 2 }], HASHED, ['--all']],
  ['a share of the hashed shards', [...pins(2), { gid: 2 }], HASHED, []],
  ['busy hashed shards', [...pins(2, { operations: 600 }), { gid: 2 }, { gid: 2 }], HASHED, ['--all']],
  ['one busy range', [{ gid: 2 }, ...pins(1, { operations: 5_000 })], {}, []],
])('the advice for %s', async (_, shards, change, targets) => {
  const commands = (await adviceFor(shards, change)).map(({ command }) => command);
  expect(commands).toEqual(targets.map((target) => `flotilla unpin ${target}`));
});

test('the advice names the shards, and the step after the command', async () => {
  expect(await adviceFor(pins(3, LARGE), { auto: false })).toMatchObject([
    {
      what: 'pinned shards keep the groups uneven: group 1 has shards 0, 1 and 2',
      evidence: 'manual moves have pinned 180 MiB there, of 180 MiB in 2 groups',
      next: expect.stringMatching(/^remove the pins .*, and run flotilla rebalance$/),
    },
  ]);
});
