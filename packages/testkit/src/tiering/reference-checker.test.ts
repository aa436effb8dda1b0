import { expect, test } from 'vitest';
import { ReferenceChecker } from './reference-checker.ts';
import type { StubChange } from './stub-changes.ts';

const [SOURCE, TARGET] = [
  { gid: 1, incarnation: 1 },
  { gid: 2, incarnation: 1 },
];
const offload: StubChange = {
  shard: 3,
  copy: 10,
  holder: 'record',
  name: 'key',
  stub: { object: 'a', offset: 0, length: 256, version: 1 },
  conversion: { wasStub: false, keptValue: true },
};
const copied: StubChange = { ...offload, conversion: undefined };
const overwrite: StubChange = { ...copied, stub: undefined };
const unmarked = (): number => 0;

/** The source serves shard 3, whose only record is in object `a`. */
function offloaded() {
  const present = new Set(['a']);
  const current = { group: SOURCE, generation: 10 };
  const checker = new ReferenceChecker({ present, currentCopy: () => current });
  checker.applied(SOURCE, [offload], unmarked);
  const remove = (): void => {
    present.delete('a');
    checker.deleted('a', 's1');
  };
  return { checker, current, remove };
}

test('an object may be deleted only after its record is overwritten', () => {
  expect(offloaded().remove).toThrow('the record of key in shard 3 refers to the missing object a');
  const { checker, remove } = offloaded();
  checker.applied(SOURCE, [overwrite], unmarked);
  remove();
  expect(checker.counts).toEqual({ offloaded: 1, relocated: 0, recalled: 0, deleted: 1 });
  expect(() => checker.applied(SOURCE, [offload], unmarked)).toThrow('a stub has been stored');
});

test('an event keeps an object', () => {
  const { checker, remove } = offloaded();
  checker.applied(SOURCE, [overwrite, { ...copied, holder: 'event' }], unmarked);
  expect(remove).toThrow('an event in shard 3');
});

test.each([
  [7, true],
  [8, false],
  [0, false],
])('an image of backup 7 keeps an object while the mark is that of backup %i: %s', (attempt, isKept) => {
  const { checker, remove } = offloaded();
  checker.applied(SOURCE, [overwrite, { ...copied, holder: 'image', copy: 20 }], () => 7);
  checker.applied(TARGET, [], unmarked);
  checker.applied(SOURCE, [], () => attempt);
  expect([...checker.references()]).toHaveLength(isKept ? 1 : 0);
  if (isKept) expect(remove).toThrow('the image of key');
});

test('a staged copy may refer to a deleted object only until it serves', () => {
  const { checker, current, remove } = offloaded();
  checker.applied(TARGET, [copied], unmarked);
  checker.applied(SOURCE, [overwrite], unmarked);
  remove();
  current.group = TARGET;
  expect(() => checker.switched()).toThrow('a copy has begun to serve');
});

test('a recall must keep the value', () => {
  const recall = { ...overwrite, conversion: { wasStub: true, keptValue: false } };
  expect(() => offloaded().checker.applied(SOURCE, [recall], unmarked)).toThrow('changed as it was recalled');
});
