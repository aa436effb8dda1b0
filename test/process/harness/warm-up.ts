import { join } from 'node:path';
import { freePorts, removeDirectories, temporaryDirectory } from './resources.ts';
import { Running } from './running.ts';

/**
 * Starts one store before the process tests to fill Node's compile cache. Otherwise, on a fresh clone, the
 * many processes that start concurrently would each compile every module.
 */
export async function setup(): Promise<void> {
  const data = join(temporaryDirectory(), 's1');
  const listen = `127.0.0.1:${await freePorts(1)}`;
  const store = new Running(['store', '--id', 's1', '--data', data, '--listen', listen, '--bootstrap', 's1']);
  await store.line(/^store s1 is ready/);
  await store.stop();
  removeDirectories();
}
