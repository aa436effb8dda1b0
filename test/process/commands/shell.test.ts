import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll, Running } from '../../support/process/running.ts';
import { makeShellContext } from '../../support/process/shell.ts';
import { hasTerminal, Terminal } from '../../support/process/terminal.ts';

const PROMPT = 'flotilla> ';
const [CTRL_C, CTRL_D, UP] = ['\x03', '\x04', '\x1b[A'];

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start({ stores: 1, args: ['--groups', '1', '--shards', '4'] });
});

afterAll(async () => {
  await endAll();
  removeDirectories();
});

describe.skipIf(!hasTerminal)('in a terminal', () => {
  test('the shell completes, and keeps a private history without secrets', async () => {
    const context = makeShellContext(cluster.endpoints);
    const token = 'c0ffee'.repeat(8);
    writeFileSync(join(context.cwd, 'token'), token);
    const shell = new Terminal('flotilla shell --token-file token', context);
    await shell.shows(PROMPT);
    await shell.answers('put "db password" hunter2 --ttl 1h\r', 'ok, version', PROMPT);
    await shell.answers('ge\t', 'get ');
    await shell.answers('db\t', '\\ password ');
    await shell.answers('--raw\r', 'hunter2', PROMPT);
    await shell.answers('auth hunter2\r', 'error: unknown action', 'flotilla [1]> ');
    await shell.answers(`count ${token}\r count private\r`, '0\n0\n', PROMPT);
    await shell.answers(`${UP}\r`, '0\n', PROMPT);
    shell.type(CTRL_D);
    expect(await shell.exitCode).toBe(0);

    const file = join(context.cwd, '.local/state/flotilla/history');
    expect(readFileSync(file, 'utf8')).toBe("put 'db password' --ttl 1h\nget 'db password' --raw\n");
    expect(statSync(file).mode & 0o777).toBe(0o600);
    const next = new Terminal('flotilla shell', context);
    await next.shows(PROMPT);
    await next.answers(`${UP}\r`, 'hunter2', PROMPT);
    next.type('exit\r');
    expect(await next.exitCode).toBe(0);
  });

  test('Ctrl-C ends the line or the command, but not the shell', async () => {
    const shell = new Terminal('flotilla shell --timeout 5m', makeShellContext(cluster.endpoints));
    await shell.shows(PROMPT);
    await shell.answers(`put abandoned 1${CTRL_C}`, '^C', PROMPT);
    await shell.answers('watch jobs/\rput abandoned 2\r', 'watching for changes');
    await shell.answers(CTRL_C, PROMPT);
    await shell.answers(`lock job -- sh -c 'echo "held" $((6 * 7)); sleep 600'\r`, 'held 42');
    await shell.answers(CTRL_C, 'flotilla [143]> ');
    await shell.answers('lock job --try -- true\r', PROMPT);

    // `put` has no signal handler of its own.
    const { pid } = cluster.store('s1');
    process.kill(pid, 'SIGSTOP');
    try {
      await shell.answers('lock --help\rput blocked 1\r', 'Exit codes');
      await shell.answers(CTRL_C, 'error: the command was interrupted', 'flotilla [130]> ');
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await shell.answers('count abandoned\r', '0\n', PROMPT);
    shell.type(CTRL_D);
    expect(await shell.exitCode).toBe(0);
  });
});

test('a script can run commands that are child processes, and they do not consume it', async () => {
  const input = 'put piped 1\nlock piped-lock -- cat\ndump piped\nincr piped\n';
  const { code, out, err } = await cluster.spawn(['shell'], { input });
  expect([code, err]).toEqual([0, '']);
  expect(out).toMatch(/^ok, version \d+\n\{"key":"piped","value":"1","dumpOf":\{.*\}\}\n2$/);
});

test('a signal ends a script, although its command ends without an error', async () => {
  const args = ['shell', '--endpoints', cluster.endpoints.join(',')];
  const shell = new Running(args, { input: 'watch jobs/\nput after-signal 1\n' });
  await shell.line(/watching for changes/);
  expect((await shell.stop('SIGTERM')).code).toBe(143);
  expect((await cluster.run(['get', 'after-signal'])).code).toBe(1);
});
