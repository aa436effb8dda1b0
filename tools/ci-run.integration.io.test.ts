// Runs a copy of `.ci/run` in which a stub replaces every command that it starts.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { root } from './pack/manifests.ts';

const workflow = parse(readFileSync(join(root, '.github/workflows/ci.yml'), 'utf8'));
const phases: string[] = workflow.jobs.test.strategy.matrix.phase;

interface Run {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly lastLine: string | undefined;
  readonly commands: readonly string[];
}

/** `fault` is a branch of a `case` statement over the stub's command line. */
function run(args: readonly string[], fault = ''): Run {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-ci-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  cpSync(join(root, '.ci/run'), join(directory, '.ci/run'));
  const stub = [
    '#!/bin/sh',
    'line="$(basename "$0") $*"',
    'echo "$line" >>commands',
    `case $line in ${fault} esac`,
    'echo 2 passed, 0 failed, 1 skipped',
  ];
  for (const name of ['npm', 'node', '.ci/install-programs'])
    writeFileSync(join(directory, name), stub.join('\n'), { mode: 0o755 });
  writeFileSync(join(directory, 'commands'), '');
  const env = { ...process.env, PATH: `${directory}:${process.env.PATH}` };
  const { status, stdout, stderr } = spawnSync(join(directory, '.ci/run'), args, { env, encoding: 'utf8' });
  const commands =
    readFileSync(join(directory, 'commands'), 'utf8').replaceAll(directory, '').match(/.+/g) ?? [];
  return { status, stdout, stderr, lastLine: stdout.trimEnd().split('\n').at(-1), commands };
}

describe.runIf(process.platform === 'linux')('.ci/run', () => {
  test('runs the same commands without an argument as in the jobs of the workflow', () => {
    const all = run([]);
    expect(all).toMatchObject({ status: 0, lastLine: '14 passed, 0 failed, 7 skipped' });
    expect(all.commands).toContain('npm test');
    const jobs = phases.map((phase) => run([phase]));
    for (const job of jobs)
      expect(job).toMatchObject({ status: 0, lastLine: '2 passed, 0 failed, 1 skipped' });
    expect(new Set(all.commands)).toEqual(
      new Set(['npm run -s pack', ...jobs.flatMap((job) => job.commands)]),
    );
  });

  test('gives the idle scheduling policy only to the phases on virtual time', () => {
    const { stdout } = run([], '*) chrt --pid $$ | grep -q SCHED_IDLE && echo "idle: $line";;');
    expect(stdout.match(/^idle: .*/gm)).toEqual([
      expect.stringContaining('bench:guard'),
      expect.stringContaining('=integration:virtual'),
    ]);
  });

  test('starts no further phase after an interrupt', () => {
    const { status, commands } = run([], '"npm test") kill -INT $PPID;;');
    expect(status).toBe(130);
    expect(commands.filter((line) => /integration|kubernetes|guard/.test(line))).toEqual([]);
  });

  test('ends with the slowest files and the time of each phase', () => {
    const { stdout } = run([], '*=integration:virtual*) echo "slow: 9 s a.test.ts";;');
    const [files, times = ''] = stdout.slice(stdout.indexOf('== slowest')).split('== elapsed time');
    expect(files).toBe('== slowest files of simulation\nslow: 9 s a.test.ts\n\n');
    expect(times.match(/^\w+(?= +-?\d+ s)/gm)).toEqual([...phases, 'total']);
  });

  test('repeats the last output of a failed phase at the end', () => {
    const { stdout } = run([], '*soak*) seq 500; echo the cause; exit 1;;');
    const end = stdout.slice(stdout.indexOf('== elapsed time'));
    expect(end.match(/^== last output of .*/gm)).toEqual(['== last output of soak']);
    expect(end).toContain('499\n500\nthe cause\n');
    expect(end).not.toContain('\n400\n');
  });

  test.each([['quik'], [''], ['quick', 'guard'], ['quick guard']])(
    'refuses %j, and lists the phases',
    (...args) => {
      expect(run(args)).toMatchObject({
        status: 2,
        commands: [],
        stderr: expect.stringContaining(`one of: ${phases.join(' ')}\n`),
      });
    },
  );

  test.each([
    [
      'failed tests',
      '*guard) echo 1 passed, 3 failed, 0 skipped; exit 1;;',
      '13 passed, 3 failed, 6 skipped',
    ],
    ['a failure after the summary', '*guard) trap "exit 1" EXIT;;', '14 passed, 1 failed, 7 skipped'],
    ['a failure in the background', '*soak*) trap "exit 1" EXIT;;', '14 passed, 1 failed, 7 skipped'],
    ['a missing summary', '"npm test") exit 0;;', '12 passed, 1 failed, 6 skipped'],
    ['a failed installation', 'install-programs*) exit 1;;', '14 passed, 1 failed, 7 skipped'],
  ])('counts %s', (_, fault, lastLine) => {
    expect(run([], fault)).toMatchObject({ status: 1, lastLine });
  });

  test.each([
    ['kubernetes', 77, 0],
    ['kubernetes', 0, 1],
    ['kubernetes', 1, 1],
    ['guard', 77, 1],
  ])('if %s skips every test and exits with %i, counts %i failures', (phase, code, failed) => {
    expect(run([phase], `*${phase}*) echo 0 passed, 0 failed, 2 skipped; exit ${code};;`)).toMatchObject({
      status: failed,
      lastLine: `0 passed, ${failed} failed, 2 skipped`,
    });
  });
});
