import { readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { afterAll, expect, test } from 'vitest';
import { Application, nodeOfVersion } from '../../support/process/application.ts';
import { freePorts, removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { testedTarballs } from '../../support/process/tarballs.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('the installed library replicates, rebuilds, restarts and restores on Node.js 22.15', async () => {
  const application = await new Application({}).install((await testedTarballs()).flotilla);
  const source = readFileSync(new URL('./oldest-node-program.ts', import.meta.url), 'utf8');
  application.write(
    'program.mjs',
    stripTypeScriptTypes(source).replace('@flotilla/library', 'flotilla/raft'),
  );
  const running = application.start(nodeOfVersion('22.15.0'), ['program.mjs', String(await freePorts(3))]);
  const { code } = await running.exit;
  expect({ code, out: running.out, err: running.err }).toEqual({
    code: 0,
    out: ['replicated: 500', 'rebuilt: 500', 'from a snapshot: true', 'restarted: 500', 'restored: 500'],
    err: [],
  });
}, 600_000);
