import { expect, test } from 'vitest';
import { group, status, store } from '../../testing/status.ts';
import { doctorLines } from './doctor-text.ts';
import { topLines } from './top-text.ts';

const busy = status({
  groups: [group(0), group(1, { operations: 40 }), group(2, { operations: 1_200 })],
  hottest: Array.from({ length: 20 }, (_, at) => ({
    shard: at,
    gid: 2,
    operations: 100 - at,
    cpuMs: 12,
    bytes: 2_048,
  })),
});

test('top shows health, then stores, then groups and shards by load', () => {
  const lines = topLines(busy, { columns: 120, rows: 100 });
  expect(lines.slice(0, 4)).toEqual([
    'Healthy: 3 stores up.',
    '1,240 operations/s',
    '',
    'STORE  STATE  LEADS  OPS/S    READS  WRITES  LOG SYNC  ROUND TRIP  CLOCK  DISK FREE',
  ]);
  expect(lines.find((line) => line.startsWith('s1'))?.split(/ {2,}/)).toEqual([
    's1',
    'up',
    '1',
    '1,240',
    '0.50 ms',
    '5.0 ms',
    '1.3 ms',
    '0.40 ms',
    '0 ms',
    '1.0 GiB',
  ]);
  const groups = lines.slice(lines.findIndex((line) => line.includes('LEADER')) + 1);
  expect(groups.slice(0, 3).map((line) => line.trim().split(' ')[0])).toEqual(['2', '1', 'controller']);
  expect(lines.at(-20)?.trim().split(/ {2,}/)).toEqual(['0', '2', '100', '1.2 %', '2.0 KiB']);
});

test('top fits the terminal by truncating the longest list first', () => {
  for (let rows = 1; rows < 45; rows++) {
    for (const columns of [20, 60]) {
      const lines = topLines(busy, { columns, rows });
      expect(lines.length).toBeLessThan(rows);
      expect(Math.max(0, ...lines.map((line) => line.length))).toBeLessThan(columns);
    }
  }
  const lines = topLines(busy, { columns: 120, rows: 20 });
  expect(lines).toHaveLength(19);
  expect(lines.filter((line) => /^s\d/.test(line))).toHaveLength(3);
});

test('a poll error replaces the headline, with problems listed below', () => {
  const problem = {
    severity: 'warning' as const,
    what: 'store s2 hangs',
    evidence: '',
    next: '',
    command: '',
  };
  const advice = { ...problem, severity: 'advice' as const, what: 'the clock drifts' };
  const found = status({ problems: [problem, advice], stores: [store('s1'), store('s2', false)] });
  const lines = topLines(found, { columns: 120, rows: 50 }, 'no answer');
  expect(lines.slice(0, 2)).toEqual(['no answer', '- store s2 hangs']);
  expect(lines.join('\n')).not.toContain('drifts');
  expect(lines).toContain('s2     down');
});

test('doctor shows findings, fixes and measurements', () => {
  const problem = { severity: 'advice' as const, what: 'a', evidence: 'b', next: 'c', command: 'd' };
  expect(doctorLines(status({ problems: [problem] }))).toEqual([
    'Healthy: 3 stores up.',
    '',
    'Advice: A.',
    '  B.',
    '  C:',
    '    d',
    '',
    'Measured:',
    '  stores: 3 of 3 up',
    '  replicas: 9 of 9 active',
    '  clocks: s1 has the largest offset, 0 ms',
    '  disks: s1 has the least free space, 1.0 GiB; the slowest log commit takes 1.3 ms, on s1',
    '  network: the slowest round trip takes 0.40 ms, from s1',
    '  versions: 0.1.0',
    '  moves: none in progress',
  ]);
  expect(doctorLines(status())[2]).toBe('No problems found.');
  const idle = status({ stores: [{ ...store('s1'), syncMs: 0 }] });
  expect(doctorLines(idle).find((line) => line.includes('disks'))).toMatch(/; no recent writes$/);
});

test('top shows who causes the load, without control characters', () => {
  const load = { storeId: 's1', connections: 2, operations: 1_500, bytes: 2_048, costMs: 250, refused: 0.5 };
  const lines = topLines(status({ users: [{ ...load, user: '', busiest: 'a\u001b[2J:1' }] }), {
    columns: 120,
    rows: 100,
  });
  expect(lines.find((line) => line.startsWith('(none)'))?.replace(/ {2,}/g, '|')).toBe(
    '(none)|s1|2|1,500|2.0 KiB|25.0 %|1|a?[2J:1',
  );
});
