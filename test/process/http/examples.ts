import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { outputOf } from '../../support/process/redis.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { type Environment, Running, root } from '../../support/process/running.ts';

/** Runs the examples of the HTTP API. */

export type Example = (urls: readonly string[], name: string, ...args: string[]) => Running;

export const hasGo: boolean = spawnSync('go', ['version']).status === 0;
export const hasPython: boolean = spawnSync('python3', ['--version']).status === 0;

function environmentOf(urls: readonly string[]): Environment {
  return {
    GATEWAY_URLS: urls.join(),
    GATEWAY_TOKEN: undefined,
    GATEWAY_TOKEN_FILE: undefined,
    no_proxy: '127.0.0.1',
  };
}

/** `environment` can give the examples a token or a CA. */
export const pythonWith =
  (environment: Environment): Example =>
  (urls, name, ...args) =>
    new Running(['-B', join(root, 'examples/python', `${name}.py`), ...args], {
      file: 'python3',
      env: { ...environmentOf(urls), ...environment },
    });

export const python: Example = pythonWith({});

export async function buildGo(environment: Environment = {}): Promise<Example> {
  const file = join(temporaryDirectory(), 'examples');
  const args = ['build', '-buildvcs=false', '-ldflags=-s -w', '-o', file];
  await outputOf(new Running(args, { file: 'go', cwd: join(root, 'examples/go') }));
  return (urls, ...words) => new Running(words, { file, env: { ...environmentOf(urls), ...environment } });
}
