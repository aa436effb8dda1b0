import { join } from 'node:path';
import { freePorts, removeDirectories, temporaryDirectory } from './resources.ts';
import { Running } from './running.ts';

/**
 * Before all tests of processes, one store fills Node's cache of compiled modules. On a fresh clone the eighteen that start
 * first, all at once, would each do that for itself.
 */
export async function setup(): Promise<void> {
  const data = join(temporaryDirectory(), 's1');
  const listen = `127.0.0.1:${await freePorts(1)}`;
  const store = new Running(['store', '--id', 's1', '--data', data, '--listen', listen, '--bootstrap', 's1']);
  await store.line(/^store s1 is ready/);
  await store.stop();
  removeDirectories();
}
