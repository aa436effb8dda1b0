import { expect, test } from 'vitest';
import { cgroupMemoryLimit } from './cgroup.ts';
import { loadConfig } from './load.ts';
import { boundBytesOf, defaultMemoryBytes, storeBytesOf } from './memory.ts';

const MIB = 2 ** 20;

test.each([
  ['a container', 2_048, 65_536, 2_048, 1_536],
  ['a large container', 16_384, 65_536, 16_384, 12_288],
  ['a container below the minimum', 256, 65_536, 256, 512],
  ['a large machine', Number.POSITIVE_INFINITY, 65_536, 65_536, 2_048],
  ['a small machine', Number.POSITIVE_INFINITY, 2_048, 2_048, 1_536],
  ['a control group without a limit', 2 ** 44, 65_536, 65_536, 2_048],
  ['a process with a high ulimit', Number.POSITIVE_INFINITY, 65_536, 12_288, 2_048],
  ['a process with a low ulimit', 16_384, 65_536, 2_048, 1_536],
])('the default budget in %s', (_, container, machine, usable, budget) => {
  const sizes = { containerBytes: container * MIB, machineBytes: machine * MIB, usableBytes: usable * MIB };
  expect(defaultMemoryBytes(sizes)).toBe(budget * MIB);
});

test.each([
  ['the smallest container', 512, 512, 256],
  ['a container below the minimum', 512, 256, 256],
  ['a container', 1_536, 2_048, 768],
  ['a container with other stores', 1_536, 8_192, 768],
  ['a container that its budget exceeds', 4_096, 2_048, 256],
  ['a large machine', 2_048, 65_536, 2_304],
])('the bound of a store in %s', (_, budget, usable, bound) => {
  const sizes = { containerBytes: usable * MIB, machineBytes: 65_536 * MIB, usableBytes: usable * MIB };
  expect(boundBytesOf(budget * MIB, storeBytesOf(budget * MIB, sizes))).toBe(bound * MIB);
});

test.each<[string, string, Record<string, string>, number]>([
  [
    'a parent',
    '0::/a.slice/b.service',
    { 'a.slice/memory.max': '900', 'a.slice/b.service/memory.max': 'max' },
    900,
  ],
  ['the lowest group', '0::/a/b', { 'a/memory.max': '900', 'a/b/memory.high': '700' }, 700],
  ['version 2 after another line', '1:net_cls:/\n0::/a', { 'a/memory.max': '900' }, 900],
  [
    'a parent in version 1',
    '4:cpu,memory:/a/b\n0::/',
    { 'memory/a/memory.limit_in_bytes': '900', 'memory/a/b/memory.limit_in_bytes': '9223372036854771712' },
    900,
  ],
  [
    'a container that sees only its own group',
    '4:memory:/docker/id',
    { 'memory/memory.limit_in_bytes': '900' },
    900,
  ],
  ['a system without control groups', '', {}, Number.POSITIVE_INFINITY],
])('the memory limit of %s', (_, groups, files, limit) => {
  const read = (path: string): string =>
    `${path === '/proc/self/cgroup' ? groups : (files[path.replace('/sys/fs/cgroup/', '')] ?? '')}\n`;
  expect(cgroupMemoryLimit(read)).toBe(limit);
});

function memoryOf(text: string | undefined): number | undefined {
  const flags = { id: 's1', data: '/data' };
  return loadConfig({ flags, environment: { FLOTILLA_MEMORY: text }, file: undefined }).config.memory;
}

test('the budget is an optional size of at least 512 MiB', () => {
  expect([undefined, '512MiB', '1.5GiB'].map(memoryOf)).toEqual([undefined, 512 * MIB, 1_536 * MIB]);
  expect(() => memoryOf(`${512 * MIB - 1}B`)).toThrow(/FLOTILLA_MEMORY: .* use at least 512MiB/);
  expect(() => memoryOf('2048')).toThrow('is not a size');
});
