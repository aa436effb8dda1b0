import { expect, test } from 'vitest';
import { status, store } from '../../testing/status.ts';
import { problemLines, statusLines } from './status-text.ts';

test('status lists problems first, with evidence and fixes', () => {
  const problems = [
    {
      severity: 'critical' as const,
      what: 'group 1 has no leader',
      evidence: '2 of its 3 replicas do not answer: s2 and s3',
      next: 'start at least one of s2 and s3',
      command: 'flotilla store --id s2',
    },
    {
      severity: 'warning' as const,
      what: 'the disk is full',
      evidence: '',
      next: 'give it more space',
      command: '',
    },
  ];
  const headline = 'Unavailable: group 1 has no leader.';
  expect(statusLines(status({ health: 'unavailable', headline, problems })).slice(0, 10)).toEqual([
    headline,
    '',
    'Group 1 has no leader.',
    '  2 of its 3 replicas do not answer: s2 and s3.',
    '  Start at least one of s2 and s3:',
    '    flotilla store --id s2',
    '',
    'The disk is full.',
    '  Give it more space.',
    '',
  ]);
});

test('status names each recommendation', () => {
  const what = 'automatic rebalancing is waiting';
  const problems = [{ severity: 'advice', what, evidence: 'a cause', next: 'wait', command: '' } as const];
  expect(statusLines(status({ problems })).slice(2, 5)).toEqual([
    'Recommendations are available: see flotilla doctor.',
    `- ${what}`,
    '',
  ]);
});

test('status tables list down stores first and mark leaders', () => {
  const lines = statusLines(status({ stores: [store('s1'), store('s10'), store('s2', false)] }));
  const storeLines = lines.slice(lines.findIndex((line) => line.startsWith('STORE')) + 1);
  expect(storeLines.slice(0, 3).map((line) => line.split(/ +/)[0])).toEqual(['s2', 's1', 's10']);
  expect(lines.find((line) => line.trim().startsWith('1 '))).toMatch(/s1\* \(10\) {2}s2 \(10\)/);
});

test('status lists the stores of a node together, and a node with a down store first', () => {
  const stores = ['a', 'b', undefined, 'a', 'b'].map((node, at) => ({ ...store(`s${at}`, at !== 4), node }));
  expect(statusLines(status({ stores })).join('\n').match(/^s\d/gm)).toEqual(['s4', 's1', 's0', 's3', 's2']);
});

test.each([
  [{ stores: 0, zones: 0 }, 'no store'],
  [{ stores: 1 }, '1 store'],
  [{ stores: 2, nodes: 2, zones: 1 }, '2 stores, 2 nodes or 1 zone'],
  [{ stores: 1, nodes: 1, zones: 0, regions: 0 }, '1 store or 1 node, but no zone or region'],
])('status describes the tolerance %j', (tolerance, text) => {
  expect(statusLines(status({ tolerance }))).toContain(`can fail now: ${text}`);
});

test('status shows the last restore point only if there is one', () => {
  expect(statusLines(status({ lastRestorePointMs: 1_000 }), 9_000)).toContain(
    'last restore point: 1970-01-01T00:00:01.000Z (8 s ago)',
  );
  expect(statusLines(status()).join()).not.toMatch(/restore point|can fail/);
});

test('status shows only the count of active moves', () => {
  const move = { moveId: 1, source: 1, target: 2, phase: 'moving', paused: false } as const;
  const moves = Array.from({ length: 21 }, (_, shard) => ({ ...move, shard }));
  expect(statusLines(status({ moves })).filter((line) => line.includes('mov'))).toEqual([
    'moving 21 shards: see flotilla moves',
  ]);
  expect(statusLines(status({ moves: moves.slice(0, 1) }))).toContain('moving 1 shard: see flotilla moves');
  expect(statusLines(status()).join(' ')).not.toContain('mov');
});

test('status says what limits the running copies', () => {
  const move = { kind: 'move', limit: 'rate' } as const;
  const stores = [
    { ...store('s1'), slowCopies: [move, { kind: 'snapshot', limit: 'clients' } as const] },
    { ...store('s2'), slowCopies: [move] },
    store('s3'),
  ];
  expect(statusLines(status({ stores })).filter((line) => line.includes('limited'))).toEqual([
    'moves to s1, s2 are limited by the move rate: see flotilla policy',
    'snapshots from s1 are limited by client requests, which go first',
  ]);
});

test.each([
  [
    's1.yaml:9: memroy: no such setting; did you mean memory?',
    '  s1.yaml:9: memroy: no such setting; did you mean memory?',
  ],
  ['certs/tokens: line 1 is not a valid token', '  certs/tokens: line 1 is not a valid token.'],
  ['cannot use s1.key', '  Cannot use s1.key.'],
])('the evidence "%s" keeps its file name and punctuation', (evidence, line) => {
  expect(problemLines({ severity: 'warning', what: 'a', evidence, next: 'b', command: '' })[1]).toBe(line);
});
