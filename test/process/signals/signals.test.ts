// @module-tag release
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import {
  exitCodeAfter,
  type ProcessKind,
  type SignalAction,
  signalPolicy,
} from '@flotilla/server/internal/signal-policy';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { freePorts, occupy, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { commandLine, type Environment, endAll, Running } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';
import { type EndlessCommand, endlessCommands, offlineCommands, waitingCommands } from './cases.ts';

// Generated from the commands and the signal policy. One process receives all ignored signals and then one that ends it.

const NAMESPACE = ['--user', '--map-root-user', '--pid', '--kill-child', '--mount-proc'];
const hasNamespaces = spawnSync('unshare', [...NAMESPACE, 'true']).status === 0;

let cluster: Cluster;
/** A standby must be empty, and the killed commands leave their locks in the other cluster. */
let standby: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start({ stores: 1, args: ['--shards=2'] });
  standby = await Cluster.start({ stores: 1, args: ['--shards=2'] });
});

afterAll(async () => {
  await endAll();
  removeDirectories();
});

function signalsOf(kind: ProcessKind, ...actions: SignalAction[]): NodeJS.Signals[] {
  return Object.entries(signalPolicy).flatMap(([signal, row]) =>
    actions.includes(row[kind]) ? [signal as NodeJS.Signals] : [],
  );
}

function childOf(pid: number): Promise<number> {
  return until('a child process', () => Number(spawnSync('pgrep', ['-oP', String(pid)]).stdout) || undefined);
}

async function start(
  { line, input = '' }: Pick<EndlessCommand, 'line' | 'input'>,
  isProcessOne: boolean,
  env: Environment = {},
) {
  const [cwd, port] = [temporaryDirectory(), await freePorts(2)];
  writeFileSync(join(cwd, 'namespace'), 'shop\n');
  writeFileSync(join(cwd, 'records.jsonl'), '{"key":"a","value":"1"}\n');
  if (offlineCommands.includes(line)) {
    mkdirSync(join(cwd, 'data'));
    execFileSync('mkfifo', ['pipe', 'data/identity.json'], { cwd });
  }
  if (line.startsWith('backup follow')) await cluster.run(['backup', 'unfollow']);
  if (line.startsWith('standby follow'))
    mkdirSync(join(cwd, 'unfinished', '20260115T020000.123Z-9f86d081'), { recursive: true });
  const command = commandLine([line.replace('PORT', String(port))]);
  const running = new Running(
    ['-c', `ulimit -c 0; exec ${isProcessOne ? `unshare ${NAMESPACE.join(' ')}` : ''} ${command}`],
    {
      file: 'sh',
      cwd,
      input,
      env: {
        FLOTILLA_ENDPOINTS: (line.startsWith('standby follow') ? standby : cluster).endpoints.join(),
        NODE_OPTIONS: `--inspect-port=0 --import=${new URL('probe.mjs', import.meta.url)}`,
        ...env,
      },
    },
  );
  onTestFinished(() => running.signal('SIGKILL'));
  const pid = async (): Promise<number> => (isProcessOne ? childOf(running.pid) : running.pid);
  /** The exit status as a shell reports it. */
  const status = running.exit.then(({ code, signal }) => code ?? exitCodeAfter(signal as NodeJS.Signals));
  /** Sends the signals that must be ignored, and then one more. */
  const end = async (kind: ProcessKind, last: NodeJS.Signals): Promise<number> => {
    const target = await pid();
    for (const signal of [...signalsOf(kind, 'ignore'), 'SIGWINCH']) process.kill(target, signal);
    expect(await running.line(/^inspector: /)).toBe('inspector: closed');
    process.kill(target, last);
    await status;
    expect(running.err.join('\n')).not.toContain('Debugger');
    return status;
  };
  return { running, cwd, pid, status, end };
}

function expectedStatus({ kind, stopped }: EndlessCommand, signal: NodeJS.Signals): number {
  return stopped === 'signal' || signalPolicy[signal]?.[kind] === 'terminate'
    ? exitCodeAfter(signal)
    : stopped;
}

for (const isProcessOne of [false, true]) {
  describe.skipIf(isProcessOne && !hasNamespaces)(
    isProcessOne ? 'as process 1' : 'as an ordinary process',
    () => {
      for (const command of endlessCommands) {
        const { line, kind, ready } = command;
        // The start and the handlers of process 1 depend only on the kind, so one command of each gets every combination.
        const isFirstOfKind = endlessCommands.find((other) => other.kind === kind) === command;

        for (const signal of signalsOf(kind, 'stop', 'drain', 'terminate')) {
          const isEssential = isFirstOfKind || (isProcessOne && signal === 'SIGTERM');
          if (isEssential || !isProcessOne) {
            test(`${signal} ends ${line}`, async () => {
              const { running, end } = await start(command, isProcessOne, {
                SIGNALS_DURING_START: signalsOf(kind === 'lock' ? 'command' : kind, 'ignore').join(),
              });
              await running.line(ready);
              expect(await end(kind, signal)).toBe(expectedStatus(command, signal));
            });
          }
          if (isEssential) {
            test(`${signal} ends the start of ${line}`, async () => {
              const { status } = await start(command, isProcessOne, { SIGNALS_DURING_START: signal });
              // The handler may run only when the command can already stop in order.
              expect(await status).toBeOneOf([exitCodeAfter(signal), expectedStatus(command, signal)]);
            });
          }
        }
      }
    },
  );
}

describe(`an interrupted command fails${hasNamespaces ? ' as process 1' : ''}`, () => {
  test.each(waitingCommands)('%s', async (line) => {
    const port = await freePorts(1);
    await using silent = (await occupy(port)).on('connection', (socket) =>
      socket.on('error', () => {}).resume(),
    );
    const connected = once(silent, 'connection');
    const { running, end } = await start(
      { line: `${line} --timeout=1h --endpoints=127.0.0.1:${port}` },
      hasNamespaces,
    );
    await Promise.race([connected, running.exit]);
    expect(running.running, running.err.join('\n')).toBe(true);
    expect(await end('command', 'SIGTERM')).toBeOneOf([1, 143]);
  });

  test.each(offlineCommands)('%s', async (line) => {
    const { cwd, pid, end } = await start({ line }, hasNamespaces);
    await using pipe = line.includes('pipe') ? await open(join(cwd, 'pipe'), 'w') : undefined;
    if (pipe === undefined) await childOf(await pid());
    expect(await end('command', 'SIGTERM')).toBe(143);
  });
});

test('SIGUSR1 opens the inspector if the operator has asked for that', async () => {
  const { running } = await start({ line: 'watch key' }, false, { FLOTILLA_INSPECT_ON_SIGUSR1: '1' });
  await running.line(/^watching/);
  process.kill(running.pid, 'SIGUSR1');
  expect(await running.line(/^Debugger/)).toContain('listening on ws://127.0.0.1:');
});
