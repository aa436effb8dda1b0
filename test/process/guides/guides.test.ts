import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { runStep, type Step, stepsOf } from '../../support/process/guide-steps.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, Running, root } from '../../support/process/running.ts';
import { makeShellContext, type ShellContext } from '../../support/process/shell.ts';
import { until } from '../../support/process/waits.ts';

// Runs every command in the guides in order and compares its output with the documented output.

afterAll(async () => {
  await endAll();
  removeDirectories();
});

/** Runs `NAME=VALUE` and returns a context in which later steps see the variable. */
async function assign({ command }: Step, { cwd, env }: ShellContext): Promise<ShellContext> {
  const name = command.slice(0, command.indexOf('='));
  const running = new Running(['-c', `${command} && echo "$${name}"`], { file: 'sh', cwd, env });
  expect([command, (await running.exit).code]).toEqual([command, 0]);
  return { cwd, env: { ...env, [name]: running.out.join('\n') } };
}

/** Runs the step that kills a store, and checks that this store was a leader. Returns its ID. */
async function killLeader(step: Step, shell: ShellContext, cluster: Cluster): Promise<unknown> {
  const { groups } = JSON.parse((await cluster.run(['status', '--json'])).out) as {
    groups: { leader: string }[];
  };
  await runStep(step, shell);
  const { id, signal } = await cluster.dev.event('store-ended');
  expect([id, signal]).toEqual([shell.env.leader, 'SIGKILL']);
  expect(groups.map(({ leader }) => leader)).toContain(id);
  return id;
}

async function runGettingStarted(start: ShellContext, cluster: Cluster): Promise<void> {
  let shell = start;
  let killed: unknown;
  for (const step of stepsOf('guide/getting-started.md')) {
    if (/^\w+=/.test(step.command)) shell = await assign(step, shell);
    else if (step.command.startsWith('kill ')) killed = await killLeader(step, shell, cluster);
    else await runStep(step, shell);
  }
  const survivors = cluster.stores.map(({ id }) => id).filter((id) => id !== killed);
  expect(survivors).toHaveLength(2);
  const [place] = await cluster.json(['where', 'greeting']);
  expect(survivors).toContain(place?.leader);
  await until('a degraded status', async () => (await cluster.run(['status'])).code === 2 || undefined);
}

test('the commands in the guides behave as documented', async () => {
  const port = await freePorts(4);
  const shell = makeShellContext([0, 1, 2].map((at) => `127.0.0.1:${port + at}`));
  const options = { port, stores: 3, directory: join(shell.cwd, '.flotilla') };
  const ownPorts = (text: string): string =>
    text.replace(/\b740([1-9])\b/g, (_, digit) => `${port + Number(digit) - 1}`);
  const first = await Cluster.start(options);
  await runGettingStarted(shell, first);
  await first.stop();
  await Cluster.start(options);
  for (const step of stepsOf('guide/command-line.md')) await runStep(step, shell);
  const pages = ['scaling', 'placement', 'production', 'monitoring'].map((name) => `operations/${name}.md`);
  for (const step of pages.flatMap(stepsOf))
    await runStep({ ...step, command: ownPorts(step.command) }, shell);
});

test("under npm run, a relative path starts at the caller's directory", { tags: 'release' }, async () => {
  const cwd = temporaryDirectory();
  const operation = { client: 'a', call: 'delete', key: 'k', invoked: 1, outcome: 'unknown' };
  writeFileSync(join(cwd, 'history.jsonl'), JSON.stringify(operation));
  const args = ['--prefix', root, 'run', '--silent', 'flotilla', '--', 'check', 'history.jsonl'];
  const running = new Running(args, { file: 'npm', cwd });
  expect([(await running.exit).code, running.out]).toEqual([0, [expect.stringMatching(/: linearizable$/)]]);
});
