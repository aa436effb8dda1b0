import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { PodCluster } from '../../tools/deploy/pod-cluster.ts';
import { resolveFrom } from '../../tools/deploy/pod-names.ts';
import { readResources, render } from '../../tools/deploy/render.ts';
import { type Job, ofKind } from '../../tools/deploy/resources.ts';
import { compile } from '../../tools/image.ts';
import { Authority } from '../security/certificates.ts';
import { Appenders } from './harness/appenders.ts';
import { removeDirectories, temporaryDirectory } from './harness/resources.ts';
import { endAll, root } from './harness/running.ts';
import { until } from './harness/waits.ts';

// Emulates the manifests in `deploy/`: each pod is a process with the command, environment, probes and grace
// period from its manifest (see `tools/deploy`). Clients write continuously and may see delays but no errors.

const deploy = join(root, 'deploy');
/**
 * Delay between a writer's appends. The test mostly waits for pods, so full load is left to `npm run
 * test:long`.
 */
const restMs = Number(process.env.FLOTILLA_REST_MS ?? 75);

/** Loads a job manifest, optionally replacing the store in its arguments. */
function job(name: string, store = ''): Job {
  const [found] = ofKind(readResources(join(deploy, 'jobs', `${name}.yaml`)), 'Job') as [Job];
  return store === '' ? found : JSON.parse(JSON.stringify(found).replace('flotilla-5', store));
}

/** Checks that every file named in the guide exists and that every `kubectl exec` command succeeds. */
async function followGuide(pods: PodCluster): Promise<void> {
  const text = readFileSync(join(root, 'docs', 'operations', 'kubernetes.md'), 'utf8');
  const blocks = [...text.matchAll(/^```console\n([\s\S]*?)^```$/gm)].map(([, block = '']) => block.trim());
  const lines = blocks.flatMap((block) => block.split('\n')).map((line) => line.replace(/ +#.*$/, ''));
  expect(lines).not.toEqual([]);
  for (const line of lines) {
    const path = line.split(' ').find((word) => word.startsWith('deploy/'));
    if (path !== undefined) expect([line, existsSync(join(root, path))]).toEqual([line, true]);
    const [, command] = /^kubectl exec flotilla-0 -- flotilla (.+)$/.exec(line) ?? [];
    // A real pod reaches its store at 127.0.0.1. Emulated pods share the loopback interface and use other
    // addresses.
    if (command !== undefined) await pods.exec(...command.split(' '), '--endpoints', 'flotilla:7401');
  }
}

beforeAll(compile, 300_000);
afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('no client request fails during a rolling restart, scale-up and scale-down', async () => {
  const pods = new PodCluster(render(join(deploy, 'overlays', 'dev')), temporaryDirectory());
  await pods.start();
  await pods.run(job('first-groups'));
  resolveFrom(pods.names);
  const db = await connect('flotilla://flotilla:7401');
  const keys = Array.from({ length: 24 }, (_, at) => `key${at}`);
  const load = new Appenders(db, { writers: 8, keys, restMs });
  const summaries: string[] = [];
  /** Runs an operation under load and records its effect on clients. */
  const during = async (what: string, work: () => Promise<unknown>): Promise<void> => {
    const [before, retries] = [load.acknowledged, db.retries];
    load.slowestMs = 0;
    await work();
    await load.more(100);
    summaries.push(
      `${what}: ${load.acknowledged - before} requests, ${db.retries - retries} retries, ` +
        `${[...load.refusals.values()].reduce((sum, count) => sum + count, 0)} failures, slowest ${load.slowestMs.toFixed(0)} ms`,
    );
  };
  await during('all pods restarted, one by one', () => pods.restart());
  await during('three pods more, and a group on them', async () => {
    await pods.scale(6);
    await pods.run(job('join'));
  });
  await during('three stores drained, and their pods removed', async () => {
    for (const store of ['flotilla-5', 'flotilla-4', 'flotilla-3']) await pods.run(job('drain', store));
    await pods.scale(3);
  });
  await during('the group dissolved', () => pods.run(job('leave')));
  await load.stop();
  await until('a healthy cluster', async () => (await db.admin.status()).health === 'healthy' || undefined);
  await followGuide(pods);
  console.log(summaries.join('\n'));
  expect([...load.refusals]).toEqual([]);
  expect(await load.check()).toEqual([]);
  await db.close();
  await pods.stop();
}, 600_000);

test('pods with certificates bootstrap a cluster that rejects unauthenticated clients', async () => {
  const directory = temporaryDirectory();
  const secret = join(directory, 'flotilla-tls');
  mkdirSync(secret);
  const authority = await Authority.make();
  const tls = { ca: authority.ca, ...(await authority.issue(['flotilla://shop/client/web'])) };
  writeFileSync(join(secret, 'ca.crt'), authority.ca);
  writeFileSync(join(secret, 'tokens'), 'a-token-that-nobody-uses\n');
  for (const store of ['flotilla-0', 'flotilla-1', 'flotilla-2']) {
    const { cert, key } = await authority.issue([`flotilla://shop/store/${store}`]);
    writeFileSync(join(secret, `${store}.crt`), cert);
    writeFileSync(join(secret, `${store}.key`), key);
  }
  const pods = new PodCluster(render(join(deploy, 'overlays', 'three-zone-tls')), directory, {
    'flotilla-tls': secret,
  });
  await pods.start();
  const endpoints = ['--endpoints', 'flotilla:7401'];
  await pods.exec('join', '1=flotilla-0,flotilla-1,flotilla-2', ...endpoints);
  resolveFrom(pods.names);
  const db = await connect({ endpoints: 'flotilla:7401', tls });
  await db.put('greeting', 'hello');
  expect(await pods.exec('get', 'greeting', ...endpoints)).toEqual(['hello']);
  await expect(connect({ endpoints: 'flotilla:7401', tls: { ca: authority.ca } })).rejects.toThrow();
  await db.close();
  await pods.stop();
}, 300_000);
