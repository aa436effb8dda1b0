import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { signalPolicy } from '@flotilla/server/internal/signal-policy';
import { expect, test } from 'vitest';
import { commandTable } from '../../../packages/cli/src/command-table.ts';
import { root } from '../../support/process/running.ts';
import { briefCommands, endlessCommands, offlineCommands, waitingCommands } from './cases.ts';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const namesOf = (lines: readonly string[]) => new Set(lines.map((line) => line.split(' ')[0]));

function sourcesWith(pattern: RegExp): string[] {
  return globSync('packages/*/src/**/*.ts', { cwd: root })
    .filter((path) => !path.endsWith('.test.ts') && pattern.test(read(path)))
    .sort();
}

test('cases.ts lists every command', () => {
  const listed = [
    ...endlessCommands.map(({ line }) => line),
    ...waitingCommands,
    ...offlineCommands,
    ...briefCommands,
  ];
  expect(namesOf(listed)).toEqual(
    namesOf(commandTable.flatMap(({ commands }) => commands.map(({ usage }) => usage))),
  );
});

test('the manual has the table of the policy', () => {
  const words = {
    stop: 'Stops',
    drain: 'Stops',
    ignore: 'Ignored',
    terminate: 'Ends at once',
    suspend: 'Suspends',
  };
  const rows = Object.entries(signalPolicy).map(
    ([signal, { service, lock, command }]) =>
      `| ${signal} | ${words[service]} | ${words[lock]} | ${words[command]} |`,
  );
  expect(
    read('docs/operations/production.md')
      .replaceAll(/ +/g, ' ')
      .match(/^\| SIG.*/gm),
  ).toEqual(rows);
});

test('only the policy and separate programs listen for signals', () => {
  expect(sourcesWith(/process\.(on|once|addListener)\((?!'[a-z])|onShutdownSignal\(/)).toEqual([
    'packages/cli/src/data/lock/lock-watchdog.ts',
    'packages/server/src/shutdown-signals.ts',
    'packages/server/src/signal-policy.ts',
    'packages/testkit/src/sim-main.ts',
  ]);
  expect(sourcesWith(/signal-policy/).filter((path) => !path.startsWith('packages/cli/'))).toEqual([
    'packages/server/src/process.ts',
  ]);
});

test('importing the libraries adds no signal handler', () => {
  const program = `for (const name of ['client', 'raft', 'testkit']) await import(\`./dist/bundle/esm/\${name}.js\`);
    console.log(process.eventNames().filter((name) => String(name).startsWith('SIG')));`;
  const cwd = process.env.FLOTILLA_TEST_PACKAGE;
  expect(
    execFileSync(process.execPath, ['--input-type=module', '-e', program], { cwd, encoding: 'utf8' }),
  ).toBe('[]\n');
});
