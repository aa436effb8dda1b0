import { expect, test } from 'vitest';
import { memoryCgroupIn } from './memory-limit.ts';

test.each([
  ['5:cpu:/\n4:memory:/jobs/7\n0::/\n', 1, '/sys/fs/cgroup/memory/jobs/7'],
  ['0::/user.slice/run.scope\n', 2, '/sys/fs/cgroup/user.slice/run.scope'],
])('%j names a cgroup of version %i', (text, version, directory) => {
  expect(memoryCgroupIn(text)).toEqual({ version, directory });
});

test('a process without a memory cgroup is refused', () => {
  expect(() => memoryCgroupIn('5:cpu:/\n')).toThrow('no memory cgroup');
});
