import { expect, test } from 'vitest';
import { loadConfig } from './load.ts';
import { defaultMemoryBytes } from './memory.ts';
import { planProcesses, processCount } from './processes.ts';
import type { StoreConfig } from './settings.ts';

function configOf(flags: Record<string, string>): StoreConfig {
  return loadConfig({ flags: { id: 's1', data: '/data', ...flags }, environment: {}, file: undefined })
    .config;
}

test('the first store keeps its names, and the others derive theirs', () => {
  const first = {
    id: 's1',
    data: '/data',
    listen: '[::]:7401',
    advertise: 'a:8401',
    tlsCert: '/tls/s1.crt',
    tlsKey: '/tls.d/key',
  };
  const shared = { join: 'b:8401,a:8401,a:8402', node: 'node-s1', memory: '512MiB', tlsCa: '/ca' };
  expect(
    planProcesses(configOf({ ...first, join: 'b:8401,a:8401', memory: '1GiB', tlsCa: '/ca' }), 2),
  ).toEqual([
    { ...shared, ...first },
    {
      ...shared,
      id: 's1.2',
      data: '/data/processes/2',
      listen: '[::]:7402',
      advertise: 'a:8402',
      tlsCert: '/tls/s1.2.crt',
      tlsKey: '/tls.d/key.2',
    },
  ]);
});

test.each([
  ['id', 'x'.repeat(62), 'x'.repeat(63), 'shorter --id'],
  ['listen', '65534', '65535', '--listen a port from 1 to 65534'],
  ['listen', '1', '0', 'consecutive ports'],
  ['advertise', '65534', '65535', '--advertise a port'],
  ['memory', '1024MiB', '1023MiB', 'at least 1GiB'],
  ['bootstrap', 's1,s2', 's1,s1.2', 'one store of each machine'],
  ['processes', '32', '33', 'use 1 to 32, or auto'],
  ['processes', '1', '0', 'use 1 to 32, or auto'],
])('%s may be %s, but not %s', (name, valid, invalid, message) => {
  expect(planProcesses(configOf({ [name]: valid }), 2)).toHaveLength(2);
  expect(() => planProcesses(configOf({ [name]: invalid }), 2)).toThrow(message);
});

test.each([
  [1, '8GiB', 1],
  [16, '512MiB', 1],
  [16, '3GiB', 3],
  [17, '24GiB', 8],
  [256, '1TiB', 32],
])('auto with %i cores and %s is %i', (cores, memory, count) => {
  expect(processCount(configOf({ processes: 'auto', memory }), cores)).toBe(count);
});

test('the default budget of four stores fits the container or the machine', () => {
  const GIB = 2 ** 30;
  const total = (limit: number, machine: number): number =>
    defaultMemoryBytes({
      stores: 4,
      containerBytes: limit * GIB,
      machineBytes: machine * GIB,
      usableBytes: Math.min(limit, machine) * GIB,
    }) / GIB;
  expect([total(4, 64), total(Infinity, 8), total(Infinity, 64)]).toEqual([3, 6, 8]);
});
