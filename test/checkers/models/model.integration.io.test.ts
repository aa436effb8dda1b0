import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { must } from '@flotilla/base';
import { expect, test } from 'vitest';
import { models } from './models.ts';

// Searches run in child processes because they patch modules on load. On a busy machine, time-limited
// searches cover fewer states.

const main = fileURLToPath(new URL('./main.ts', import.meta.url));

interface Ended {
  readonly code: number | null;
  readonly output: string;
}

function model(...args: readonly string[]): Promise<Ended> {
  const running = spawn(process.execPath, ['--conditions=flotilla-source', main, ...args]);
  let output = '';
  for (const stream of [running.stdout, running.stderr]) {
    stream.on('data', (data: Buffer) => {
      output += data.toString();
    });
  }
  return new Promise((resolve, reject) => {
    running.on('error', reject);
    running.on('close', (code) => resolve({ code, output }));
  });
}

test('a one-minute search of the move model finds no violation', {
  tags: 'release',
  timeout: 300_000,
}, async () => {
  const { code, output } = await model('move', '--clean', '--minutes', '1', '--seed', '1');
  expect(output).not.toContain('then:');
  expect(code).toBe(0);
  // The smaller searches finish on any machine.
  for (const search of ['two-writes', 'one-write', 'trimmed', 'no-writes']) {
    expect(output).toMatch(new RegExp(`^${search} .* empty `, 'm'));
    expect(output).not.toMatch(new RegExp(`^${search} .* not empty `, 'm'));
  }
});

// The larger searches and the faulty variants run in the long suites `model-move` and `model-raft`.
test.each([
  ['move', 'one-write'],
  ['raft', 'elections'],
  ['raft', 'one-term'],
  ['raft', 'swap-small'],
  ['raft', 'learner'],
  ['raft', 'proposal'],
])('the exhaustive search of %s named %s finds no violation', async (name, search) => {
  const { code, output } = await model(name, '--clean', '--search', search, '--minutes', '4');
  expect(output).not.toContain('then:');
  expect(code).toBe(0);
  expect(output).toMatch(new RegExp(`^${search} .* empty `, 'm'));
  expect(output).not.toContain('not empty');
});

// The large search and the faulty variants run in the `model-split` suite.
test('the exhaustive searches of the split model find no violation', { timeout: 400_000 }, async () => {
  const { code, output } = await model('split', '--clean');
  expect(output).not.toMatch(/then:|not empty/);
  expect(output).toMatch(/^participant .* empty /m);
  expect(code).toBe(0);
});

test('the model of splits at a key finds violations only in its faulty variants', {
  tags: 'release',
  timeout: 300_000,
}, async () => {
  const { code, output } = await model('key-split');
  expect(output).not.toMatch(/then:|not empty/);
  expect(output).toMatch(/^cancellations .* empty /m);
  expect(output).toMatch(/^(\d+) of \1 faulty/m);
  expect(code).toBe(0);
});

test('the model of succession finds violations only in its faulty variants', async () => {
  const { code, output } = await model('succession');
  expect(output).not.toMatch(/then:|not empty/);
  expect(output).toMatch(/^(\d+) of \1 faulty/m);
  expect(code).toBe(0);
});

test('the default model is move', async () => {
  const [unnamed, moves] = await Promise.all([model('--list'), model('move', '--list')]);
  expect(unnamed).toEqual(moves);
  expect(unnamed).toMatchObject({ code: 0, output: expect.stringMatching(/^search two-writes: /m) });
});

test('every faulty move variant produces its expected violation', {
  tags: 'release',
  timeout: 900_000,
}, async () => {
  const { variants } = must(
    models.find(({ name }) => name === 'move'),
    'the model of moves',
  );
  const { code, output } = await model('move', '--variants');
  expect(output).toContain(`${variants.length} of ${variants.length} faulty`);
  expect(code).toBe(0);
});

test('a faulty Raft variant prints a trace with the initial node IDs', { timeout: 120_000 }, async () => {
  const { code, output } = await model('raft', '--variant', 'vote-twice');
  expect(code).toBe(0);
  expect(output).toContain('campaigns in term 1');
  expect(output).toMatch(/receives vote of term 1 from \d, log ends at 0 of term 0/);
  expect(output).toMatch(/then: node \d leads term 1, which already had a leader/);
});

test('a faulty move variant prints a trace', { timeout: 120_000 }, async () => {
  const { code, output } = await model('move', '--variant', 'forget-before-the-flip-is-seen');
  expect(code).toBe(0);
  expect(output).toContain('group 1: freeze(m5, epoch 2, pos 0) -> frozen at 0');
  expect(output).toContain('then: no group holds what was written');
});

test('invalid arguments print an error and the usage', { timeout: 60_000 }, async () => {
  for (const [args, why] of [
    [['walk'], 'there is no model walk'],
    [['move', '--search', 'x'], 'there is no search x'],
    [['move', '--variant', 'x'], 'there is no variant x'],
    [['raft', '--search', 'two-writes'], 'there is no search two-writes'],
    [['move', '--minutes', '0'], '--minutes 0 is not a number above 0'],
    [['move', '--speed'], "Unknown option '--speed'"],
  ] as const) {
    const { code, output } = await model(...args);
    expect(output).toContain(why);
    expect(output).toContain('usage: npm run model');
    expect(code).toBe(1);
  }
});
