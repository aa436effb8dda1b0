// @module-tag release
// Runs the release check with stand-in steps, in a repository of its own.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ORIGINS } from '../../test/compat/upgrade/origins.ts';
import { scenarioNames } from '../../test/long/kubernetes/runner.ts';
import { removeDirectories, temporaryDirectory } from '../../test/support/process/resources.ts';
import { suites } from '../long-suites.mjs';
import { releaseSteps, type Step } from './plan.ts';

const steps: Step[] = [
  { name: 'ci', minutes: 1, command: ['.ci/run', 'ci'] },
  { name: 'lab/a', minutes: 1, command: ['sh', '.ci/run', 'a'] },
  { name: 'lab/b', minutes: 1, command: ['sh', '.ci/run', 'b'] },
];

let directory: string;
let repository: string;

function git(...args: string[]): string {
  const settings = [
    '-c',
    'user.name=test',
    '-c',
    'user.email=test@example.com',
    '-c',
    'commit.gpgsign=false',
  ];
  return execFileSync('git', [...settings, ...args], { cwd: repository, encoding: 'utf8' }).trim();
}

function commit(): string {
  git('add', '--all');
  git('commit', '--quiet', '--allow-empty', '--message', 'change');
  return git('rev-parse', 'HEAD').slice(0, 8);
}

/** Sets the shell commands of a step. */
function script(step: string, commands: string): void {
  writeFileSync(join(directory, step), commands);
}

function start(...args: string[]) {
  writeFileSync(join(directory, 'ran'), '');
  const program = `import { checkRelease } from '${import.meta.resolve('./check.ts')}';
    await checkRelease(...${JSON.stringify([repository, steps, args])});`;
  const env = { ...process.env, FLOTILLA_KUBERNETES: 'kind', FLOTILLA_TEST_TARBALLS: 'dist' };
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program], { env });
  const ended = Promise.all([once(child, 'exit'), text(child.stdout), text(child.stderr)]).then(
    ([[code], out, err]) => ({
      code,
      out,
      err,
      ran: readFileSync(join(directory, 'ran'), 'utf8').split('\n').slice(0, -1),
      rows: [...out.matchAll(/^\| (ci|lab\S+) +\| (.+?) +\| (\w*) +\|/gm)].map((row) =>
        row.slice(1).join(' ').trim(),
      ),
    }),
  );
  return { child, ended };
}

const check = (...args: string[]) => start(...args).ended;
const clones = (): string[] => readdirSync(directory).filter((name) => name.startsWith('flotilla-'));

beforeEach(() => {
  directory = temporaryDirectory();
  repository = join(directory, 'repository');
  mkdirSync(join(repository, '.ci'), { recursive: true });
  const write = (path: string, contents: string): void =>
    writeFileSync(join(repository, path), contents, { mode: 0o755 });
  write('package.json', JSON.stringify({ version: '1.0.0', scripts: { flotilla: 'true' } }));
  write('.gitignore', 'node_modules\n');
  write('.ci/run', '#!/bin/sh\necho "$1" >>../ran\n. "../$1"\n');
  write('.ci/install-programs', '#!/bin/sh\nmkdir -p "$1/bin" && ln -sf /bin/true "$1/bin/installed"\n');
  for (const step of ['ci', 'a', 'b']) script(step, 'true');
  git('init', '--quiet');
});

afterEach(removeDirectories);

test('the steps run in a fresh clone, and not again on the same commit', async () => {
  const head = commit();
  mkdirSync(join(repository, 'node_modules'));
  script('ci', 'test ! -e node_modules');
  script('a', 'installed');
  const rows = steps.map(({ name }) => `${name} passed ${head}`);
  const first = await check();
  expect(first).toMatchObject({ code: 0, ran: ['ci', 'a', 'b'], rows });
  expect(first.out).toContain('[2/3] lab/a: about 1 min, of about 2 min that remain');
  expect([git('status', '--porcelain'), clones()]).toEqual(['', []]);
  expect(await check()).toMatchObject({ code: 0, ran: [], rows });
  expect(await check('--repeat', 'lab')).toMatchObject({ code: 0, ran: ['a', 'b'], rows });
});

test('a step gets the choice of Kubernetes, but not the packages of another commit', async () => {
  commit();
  script('a', 'test "$FLOTILLA_KUBERNETES,$FLOTILLA_TEST_TARBALLS" = kind,');
  expect(await check('lab/a')).toMatchObject({ code: 0, ran: ['a'] });
});

test('a failed and a skipped step have not passed, and keep their logs when they run again', async () => {
  const head = commit();
  script('ci', 'echo the reason >&2; exit 1');
  script('a', 'echo "== kubernetes: SKIPPED in 0.1 s"');
  const rows = [`ci failed ${head}`, `lab/a skipped ${head}`, `lab/b passed ${head}`];
  expect(await check()).toMatchObject({ code: 1, rows });
  expect(clones()).toHaveLength(1);
  script('ci', 'true');
  expect(await check()).toMatchObject({ code: 1, ran: ['ci', 'a'] });
  expect(readFileSync(join(repository, '.git/release-check/1.0.0/001-ci.log'), 'utf8')).toBe('the reason\n');
});

test('after a fix, named steps run alone and the table shows the commit of each', async () => {
  const before = commit();
  await check('ci', 'lab/a');
  const after = commit();
  const rows = [`ci passed ${before}`, `lab/a passed ${after}`, 'lab/b not run'];
  expect(await check('lab/a')).toMatchObject({ code: 0, ran: ['a'], rows });
  const status = await check('--status');
  expect(status).toMatchObject({ code: 1, ran: [], rows });
  expect(status.out).toContain(`1 passed on ${after}, 1 on another commit, 1 not passed`);
  expect(await check()).toMatchObject({ code: 0, ran: ['ci', 'b'] });
});

test.each(['SIGINT', 'SIGTERM', 'SIGHUP'] as const)(
  '%s ends the step with its children, and the check resumes there',
  async (signal) => {
    const head = commit();
    const [started, stopped] = [join(directory, 'started'), join(directory, 'stopped')];
    script(
      'a',
      `sh -c 'trap "touch ${stopped}; exit" INT TERM; touch ${started}; for _ in $(seq 300); do sleep 1; done'; true`,
    );
    const { child, ended } = start();
    await vi.waitUntil(() => existsSync(started), 120_000);
    child.kill(signal);
    const rows = [`ci passed ${head}`, `lab/a unfinished ${head}`, 'lab/b not run'];
    expect(await ended).toMatchObject({ code: 1, rows });
    await vi.waitUntil(() => existsSync(stopped), 120_000);
    script('a', 'true');
    expect(await check()).toMatchObject({ code: 0, ran: ['a', 'b'] });
  },
);

test('a changed file, a new file and an unknown step are refused', async () => {
  commit();
  const refusal = (part: string) => ({ code: 2, ran: [], err: expect.stringContaining(part) });
  expect(await check('la')).toMatchObject(refusal('no such step or option: la'));
  writeFileSync(join(repository, 'new.ts'), '');
  expect(await check()).toMatchObject(refusal('?? new.ts'));
  commit();
  rmSync(join(repository, 'new.ts'));
  expect(await check()).toMatchObject(refusal('D new.ts'));
});

test('the plan has CI, every long suite, every Kubernetes scenario and every release', () => {
  const [first, ...rest] = releaseSteps();
  expect(first?.command).toEqual(['.ci/run']);
  const calls = rest.map(({ command }) => command.slice(3));
  expect(new Set(calls.map(([suite]) => suite))).toEqual(new Set(Object.keys(suites)));
  expect(calls).toEqual(
    expect.arrayContaining([
      ['soak', '--minutes', '120'],
      ...scenarioNames.map((name) => ['kubernetes', '--only', name]),
      ...ORIGINS.map((version) => ['upgrade', '--from', version]),
    ]),
  );
});
