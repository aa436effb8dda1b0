import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { afterAll, expect, test } from 'vitest';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, Running } from '../../support/process/running.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('a store with a settings file is restarted with that file', async () => {
  const directory = temporaryDirectory();
  const port = await freePorts(3);
  const ids = ['s1', 's2', 's3'];
  const endpoints = ids.map((_, at) => `127.0.0.1:${port + at}`);
  const fileOf = (id: string): string => join(directory, `${id}.yaml`);
  const stores = ids.map((id, at) => {
    const settings = {
      id,
      listen: endpoints[at],
      data: join(directory, id),
      join: endpoints,
      bootstrap: ids,
    };
    writeFileSync(fileOf(id), JSON.stringify(settings));
    return new Running(['store', '--config', fileOf(id)]);
  });
  for (const store of stores) await store.line(/is ready/);
  await stores[2]?.stop();
  await using db = await connect({ endpoints });
  const args = ['store', '--id', 's3', '--config', fileOf('s3')];
  expect((await db.admin.status()).problems.map(({ command }) => command)).toContain(
    `flotilla ${args.join(' ')}`,
  );
  await new Running(args).line(/store s3 is ready/);
});
