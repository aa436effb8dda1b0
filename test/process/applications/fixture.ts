import { afterAll, beforeAll } from 'vitest';
import { Application, FLOTILLA } from '../../support/process/application.ts';
import { freePorts, removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { testedTarballs } from '../../support/process/tarballs.ts';

/** The client of each package. */
export const CLIENTS = ['flotilla/client', '@flotilla/client'] as const;

/**
 * Installs both packages and `tools` in an application, and starts a store at its `FLOTILLA_ENDPOINTS`, for the tests of one
 * file. The tools are not in the workspace, because every checkout would download them.
 */
export function applicationWith(...tools: readonly string[]): () => Application {
  let application: Application;
  beforeAll(async () => {
    const port = await freePorts(1);
    const { flotilla, client } = await testedTarballs();
    application = new Application({ FLOTILLA_ENDPOINTS: `127.0.0.1:${port}`, NEXT_TELEMETRY_DISABLED: '1' });
    await application.install('--ignore-scripts', flotilla, client, ...tools);
    const dev = [FLOTILLA, 'dev', '--stores=1', '--shards=4', `--port=${port}`];
    await application.start(process.execPath, dev).line(/^ready /);
  });
  afterAll(async () => {
    await endAll();
    removeDirectories();
  });
  return () => application;
}

/** The function `use(client)`, which makes calls and returns {@link USE_RESULT}. Its argument is the client's module. */
export const USE = `async function use(client) {
  const root = await client.connect(process.env.FLOTILLA_ENDPOINTS);
  const db = root.namespace(crypto.randomUUID());
  await db.put('large', 'x'.repeat(100000));
  await db.lock('job', { ttl: 60000 });
  await db.transaction(async (tx) => tx.put('size', String((await tx.get('large')).value.length)));
  const error = await db.put('size', '', { ifAbsent: true }).catch((error) => error);
  const [size] = await db.json('').scan({ prefix: 'size' }).toArray();
  const { stores } = await root.admin.status();
  await root.close({ drain: true });
  const renamed = Object.entries(client).filter(([name, type]) => name.endsWith('Error') && type.name !== name);
  return [size.value, stores.length, error.name, error instanceof client.ConflictError, renamed.length].join(' ');
}`;

export const USE_RESULT = '100000 1 ConflictError true 0';
