import { afterAll, expect, test } from 'vitest';
import { Application, FLOTILLA, nodeBinary } from '../../support/process/application.ts';
import { freePorts, removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { testedTarballs } from '../../support/process/tarballs.ts';
import { Installation } from './installation.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('the installed package runs on Node.js 26 without warnings', async () => {
  const application = await new Application({}).install((await testedTarballs()).flotilla);
  const port = await freePorts(1);
  const node = `'${nodeBinary(26)}'`;
  const installed = new Installation(application, { flotilla: `${node} ${FLOTILLA}`, node }, port);
  expect(await installed.node('console.log(process.versions.node)')).toMatch(/^26\./);

  const store = installed.start(
    `store --id s1 --bootstrap s1 --shards 2 --data data --listen ${port} --json`,
  );
  await store.event('ready');
  await installed.flotilla('scale --timeout 120s', /^create group 1 /);
  await installed.expectBasicsWork();
  expect(await store.stop()).toEqual({ code: 0, signal: undefined });
  // Node.js and V8 would print their warnings between the lines of the JSON log.
  expect(store.err.filter((line) => !line.startsWith('{') || line.includes('"level":"error"'))).toEqual([]);
});
