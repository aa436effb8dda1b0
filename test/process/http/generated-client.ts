import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { outputOf } from '../../support/process/redis.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { Running, root } from '../../support/process/running.ts';

const MODULES = join(root, 'tools/openapi-client/node_modules');

/** Calls each route with the example of the description, and then uses values of each JSON type. */
function programOf(url: string, examples: readonly (readonly [path: string, body: object])[]): string {
  const calls = examples.map(
    ([path, body]) =>
      `console.log('${path}', (await client.POST('${path}', { body: ${JSON.stringify(body)} })).response.status);`,
  );
  return `import createClient from 'openapi-fetch';
import type { paths } from './api.d.ts';
const client = createClient<paths>({ baseUrl: '${url}' });
${calls.join('\n')}
for (const value of [{ a: { b: [1] } }, [1, 'b'], 2, true, 'text']) {
  await client.POST('/v1/atomic', { body: { writes: [{ type: 'put', key: 'app/typed', value }] } });
  await client.POST('/v1/put', { body: { key: 'app/typed', value, ifValue: value } });
  const { data } = await client.POST('/v1/get', { body: { key: 'app/typed' } });
  console.log(data?.record?.value?.trim());
}
// @ts-expect-error
const { error } = await client.POST('/v1/get', { body: { key: 1 } });
console.log(error?.error.code.trim());
`;
}

/** Generates a client with openapi-typescript, compiles a program that uses it, and returns the program's output. */
export async function runGeneratedClient(
  url: string,
  description: object,
  examples: readonly (readonly [path: string, body: object])[],
): Promise<string[]> {
  const cwd = temporaryDirectory();
  const node = (...args: string[]): Promise<string> =>
    outputOf(new Running(args, { file: process.execPath, cwd }));
  symlinkSync(MODULES, join(cwd, 'node_modules'));
  writeFileSync(join(cwd, 'api.json'), JSON.stringify(description));
  writeFileSync(join(cwd, 'main.mts'), programOf(url, examples));
  await node(join(MODULES, 'openapi-typescript/bin/cli.js'), 'api.json', '-o', 'api.d.ts');
  await node(
    join(root, 'node_modules/typescript/bin/tsc'),
    '--strict',
    '--noEmit',
    '--module',
    'nodenext',
    'main.mts',
  );
  return (await node('main.mts')).split('\n');
}
