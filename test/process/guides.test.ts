import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { Cluster } from './harness/cluster.ts';
import { freePorts, removeDirectories } from './harness/resources.ts';
import { endAll, Running, root } from './harness/running.ts';
import { makeShellContext, type ShellContext } from './harness/shell.ts';
import { until } from './harness/waits.ts';

// Runs every command in the guides in order and compares its output with the documented output.

afterAll(async () => {
  await endAll();
  removeDirectories();
});

interface Step {
  readonly command: string;
  /** Expected output lines. `…` matches any text or, on a line by itself, any number of lines. */
  readonly expected: readonly string[];
}

function stepsOf(guide: string): Step[] {
  const text = readFileSync(join(root, 'docs', guide), 'utf8');
  return [...text.matchAll(/^```console\n([\s\S]*?)^```$/gm)].flatMap(([, block = '']) =>
    block
      .split(/^\$ /m)
      .slice(1)
      .map((step) => {
        const [command = '', ...expected] = step.trimEnd().split('\n');
        return { command, expected };
      }),
  );
}

function patternOf(expected: readonly string[]): RegExp {
  const escaped = expected.map((line) =>
    line === '…' ? '(?:.*\n)*' : `${line.replace(/[.*+?^${}()|[\]\\]/g, '\\$&').replaceAll('…', '.*')}\n`,
  );
  return new RegExp(`^${escaped.join('')}$`);
}

async function runStep({ command, expected }: Step, { cwd, env }: ShellContext): Promise<void> {
  if (command.endsWith(' &')) {
    const store = new Running(['-c', `exec ${command.slice(0, -2)}`], { file: 'sh', cwd, env });
    await store.line(/ is ready/);
    return;
  }
  const running = new Running(['-c', command], { file: 'sh', cwd, env });
  const { code } = await running.exit;
  expect([command, code, running.err]).toEqual([command, 0, expect.anything()]);
  if (expected.length > 0) {
    expect([command, `${running.out.join('\n')}\n`]).toEqual([
      command,
      expect.stringMatching(patternOf(expected)),
    ]);
  }
}

test('the commands in the guides behave as documented', async () => {
  const port = await freePorts(4);
  const cluster = await Cluster.start({ port, stores: 3 });
  const shell = makeShellContext(cluster.endpoints);
  const ownPorts = (text: string): string =>
    text.replace(/\b740([1-9])\b/g, (_, digit) => `${port + Number(digit) - 1}`);
  for (const step of stepsOf('guide/getting-started.md')) await runStep(step, shell);
  // The second guide assumes a cluster with two groups.
  await runStep({ command: 'flotilla leave 3', expected: ['…'] }, shell);
  const isLeft = (lines: readonly string[]): boolean => !lines.some((line) => /^ +3 /.test(line));
  await until(
    'the end of group 3',
    async () => isLeft((await cluster.run(['config'])).out.split('\n')) || undefined,
    120_000,
  );
  for (const step of ['operations/clusters.md', 'operations/monitoring.md'].flatMap(stepsOf))
    await runStep({ ...step, command: ownPorts(step.command) }, shell);
});
