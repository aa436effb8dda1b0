import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { call } from '../../support/process/in-process.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll, Running, root } from '../../support/process/running.ts';
import { makeShellContext } from '../../support/process/shell.ts';

// Runs the examples from --help verbatim.

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start();
});

afterAll(async () => {
  await endAll();
  removeDirectories();
});

/** Excludes `dev` and `store`, which run until stopped, and `bench` and `sim`, which are slow. */
const commands = [
  ...['put', 'get', 'append', 'incr', 'cas', 'scan', 'load', 'dump', 'del'],
  ...['join', 'move', 'moves', 'pause', 'resume', 'cancel', 'rebalance', 'policy', 'leave'],
  ...['config', 'status', 'where', 'transfer-leader'],
];

async function examplesOf(command: string): Promise<string[]> {
  const { out } = await call(['help', command]);
  const lines = out.split('\n');
  return lines.slice(lines.indexOf('Examples:') + 1, -2).map((line) => line.trim());
}

test('every example in the help is a valid command', { tags: 'release' }, async () => {
  const { cwd, env } = makeShellContext(cluster.endpoints);
  writeFileSync(join(cwd, 'entry.txt'), 'entry\n');
  writeFileSync(join(cwd, 'records.jsonl'), '{"key":"user:1","value":{"name":"a"}}\n');
  writeFileSync(join(cwd, 'users.csv.gz'), gzipSync('id,name\n2,b\n'));
  const examples = (await Promise.all(commands.map(examplesOf))).flat();
  expect(examples).toHaveLength(2 * commands.length);
  for (const example of examples) {
    const running = new Running(['-c', example], { file: 'sh', cwd, env, input: '' });
    const { code } = await running.exit;
    const stderr = running.err.join('\n');
    // A conflict, an unknown store or a rejected move is acceptable. A usage error is not.
    expect([example, stderr]).not.toEqual([example, expect.stringMatching(/See flotilla|usage|defect/)]);
    expect([example, [0, 1].includes(code ?? -1)]).toEqual([example, true]);
  }
  const { out } = await cluster.run(['scan', 'user:', '--keys']);
  expect(out.split('\n')).toEqual(['user:1', 'user:2']);
});

test('npm run example runs the program of the README, which prints the documented output', async () => {
  const [, program] = /^```js\n([\s\S]*?)^```$/m.exec(readFileSync(join(root, 'README.md'), 'utf8')) ?? [];
  // In a checkout, the client has the name of its own package.
  const example = readFileSync(join(root, 'examples', 'order.ts'), 'utf8');
  expect(program).toBe(example.replace("'@flotilla/client'", "'flotilla/client'"));
  const env = { FLOTILLA_ENDPOINTS: cluster.endpoints.join(',') };
  const running = new Running(['run', '--silent', 'example'], { file: 'npm', env });
  const { code } = await running.exit;
  expect([code, running.out], running.err.join('\n')).toEqual([0, ['7', "{ item: 'tea', count: 3 }"]]);
});

test('the shop prints the output of its guide, stops gracefully, and repeats nothing in a second run', {
  tags: 'release',
}, async () => {
  const guide = readFileSync(join(root, 'docs/guide/shop.md'), 'utf8');
  const [, output = ''] =
    /^\$ node tools\/bootstrap.mjs examples\/shop.ts\n([\s\S]*?)\n```$/m.exec(guide) ?? [];
  const lines = output.split('\n');
  const args = ['--conditions=flotilla-source', join(root, 'examples/shop.ts')];
  const env = { FLOTILLA_ENDPOINTS: cluster.endpoints.join(',') };

  const first = new Running(args, { file: process.execPath, env });
  await first.line(/^to /);
  expect([(await first.stop('SIGINT')).code, first.out, first.err]).toEqual([0, lines, []]);
  const second = new Running(args, { file: process.execPath, env });
  await second.line(/^sending mail/);
  expect([(await second.stop()).code, second.out, second.err]).toEqual([0, lines.slice(0, -1), []]);
  expect((await cluster.run(['get', 'examples/shop/mails-sent'])).out).toBe('1');
});
