import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { makeShellContext } from '../../support/process/shell.ts';

const SECRET = /^[0-9a-f]{64}\n$/;
let shell: ReturnType<typeof makeShellContext>;
let token: string;

/** The input arrives through a socket, which cannot be opened as /dev/stdin. */
const run = (line: string, input = '') =>
  spawnSync('sh', ['-c', `flotilla ${line}`], {
    cwd: shell.cwd,
    env: { ...process.env, ...shell.env },
    input,
    encoding: 'utf8',
  });

beforeAll(async () => {
  shell = makeShellContext((await Cluster.bootstrap({ stores: 1, shards: 1 })).endpoints);
  expect(run('join 1 --stores s1').status).toBe(0);
  token = run('user add root --role admin --new-token -').stdout;
}, 120_000);

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('a new token is printed alone, and is accepted on standard input', () => {
  expect(token).toMatch(SECRET);
  expect(readdirSync(shell.cwd)).not.toContain('-');
  expect(run('auth status --token-file -', token).stdout).toContain('root');
  expect(run('user grant root --new-token - | flotilla user revoke root --tokens-from -').status).toBe(0);
});

test('a token that was refused is not printed', () => {
  expect(run('user add shop --role missing --new-token -')).toMatchObject({ status: 1, stdout: '' });
});

test('a token that could not be printed is an error', () => {
  const closedPipe = 'mkfifo pipe; exec 3<>pipe 4>pipe 3<&-';
  expect(run(`user add lost; ${closedPipe}; flotilla user grant lost --new-token - >&4`)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('could not be printed'),
  });
});

test.each([
  'put key --file -',
  'put key --file /dev/stdin',
  'load -',
  'load /dev/fd/0',
  'txn -',
  'shell',
  'backup create shared --encryption-key -',
  'backup create shared --encryption-key /dev/stdin',
  'user revoke root --tokens-from -',
])('%s cannot share standard input with a secret', (command) => {
  const { status, stderr } = run(`${command} --token-file -`, token);
  expect(status).toBe(1);
  expect(stderr).toContain('standard input is already in use');
  expect(stderr).not.toContain(token.slice(0, 16));
});

test('a printed encryption key encrypts and opens a backup', () => {
  const key = run('cert encryption-key --dir -').stdout;
  expect(key).toMatch(SECRET);
  for (const action of ['create', 'verify'])
    expect(run(`backup ${action} backups --encryption-key -`, key)).toMatchObject({ status: 0 });
  expect(run('backup verify backups').stderr).toContain('--encryption-key');
});
