import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { connect } from '@flotilla/client';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { writeWorkspace } from '../../../tools/deploy/guide.ts';
import { hasKubectl, render } from '../../../tools/deploy/kustomize.ts';
import { MockApi } from '../../../tools/deploy/mock-api.ts';
import { PodCluster } from '../../../tools/deploy/pod-cluster.ts';
import { resolveFrom } from '../../../tools/deploy/pod-names.ts';
import { type Deployment, type Job, ofKind } from '../../../tools/deploy/resources.ts';
import { compile } from '../../../tools/image.ts';
import { Authority } from '../../security/certificates.ts';
import { Appenders } from '../../support/process/appenders.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, root } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';
import { RespClient } from '../gateway/resp-client.ts';

// Emulates the manifests in `deploy/`: each pod is a process with the command, environment, probes and grace
// period from its manifest (see `tools/deploy`). Clients write continuously and may see delays but no errors.

const deploy = join(root, 'deploy');
const jobs = join(deploy, 'jobs');
/**
 * Delay between a writer's appends. The test mostly waits for pods, so full load is left to `npm run
 * test:long`.
 */
const restMs = Number(process.env.FLOTILLA_REST_MS ?? 75);

function job(directory: string): Job {
  return ofKind(render(directory), 'Job')[0] as Job;
}

/** Starts a pod of the gateway's deployment and returns its address. */
async function startGateway(pods: PodCluster, directory: string): Promise<{ host: string; port: number }> {
  const pod = pods.startOne(ofKind(render(directory), 'Deployment')[0] as Deployment);
  const url = new URL(/redis[^;]+/.exec(await pod.line(/^gateway is ready/))?.[0] ?? '');
  return { host: url.hostname, port: Number(url.port) };
}

/** Requests the metrics as Prometheus would with the supplied scrape job: verifying the configured name. */
async function scrape(ca: string): Promise<string> {
  const [config] = parse(readFileSync(join(deploy, 'prometheus', 'scrape-tls.yaml'), 'utf8')).scrape_configs;
  const options = { ca, servername: config.tls_config.server_name, agent: false };
  const url = `${config.scheme}://flotilla-0.flotilla-peers:7401/metrics`;
  const [response] = await once(get(url, options), 'response');
  return text(response);
}

beforeAll(compile, 300_000);
afterAll(async () => {
  await endAll();
  removeDirectories();
});

test.skipIf(!hasKubectl)(
  'no client request fails during a rolling restart, scale-up and scale-down',
  async () => {
    const pods = new PodCluster(render(join(deploy, 'overlays', 'dev')), temporaryDirectory());
    await pods.start();
    await pods.run(job(join(jobs, 'first-groups')));
    resolveFrom(pods.names);
    const db = await connect('flotilla://flotilla:7401');
    using redis = new RespClient(
      createConnection(await startGateway(pods, join(deploy, 'components', 'gateway'))),
    );
    const keys = Array.from({ length: 24 }, (_, at) => `key${at}`);
    const load = new Appenders(db, { writers: 8, keys, restMs });
    const summaries: string[] = [];
    /** Runs an operation under load and records its effect on clients. */
    const during = async (what: string, work: () => Promise<unknown>): Promise<void> => {
      const [before, retries] = [load.acknowledged, db.retries];
      load.slowestMs = 0;
      await work();
      await load.more(100);
      expect(await redis.call('INCR steps')).toBe(`:${summaries.length + 1}`);
      summaries.push(
        `${what}: ${load.acknowledged - before} requests, ${db.retries - retries} retries, ` +
          `${[...load.refusals.values()].reduce((sum, count) => sum + count, 0)} failures, slowest ${load.slowestMs.toFixed(0)} ms`,
      );
    };
    await during('all pods restarted, one by one', () => pods.restart());
    await during('three pods more, and a group on them', async () => {
      await pods.scale(6);
      await pods.run(job(join(jobs, 'join')));
    });
    await during('three stores drained, and their pods removed', async () => {
      await pods.run(job(join(jobs, 'drain')));
      await pods.scale(3);
    });
    await during('the group dissolved', () => pods.run(job(join(jobs, 'leave'))));
    await load.stop();
    await until('a healthy cluster', async () => (await db.admin.status()).health === 'healthy' || undefined);
    console.log(summaries.join('\n'));
    expect([...load.refusals]).toEqual([]);
    expect(await load.check()).toEqual([]);
    await db.close();
    await pods.stop();
  },
  600_000,
);

test.skipIf(!hasKubectl)(
  'pods with certificates serve jobs, the scaler, gateways and scrapers, and reject unauthenticated clients',
  async () => {
    const directory = temporaryDirectory();
    writeWorkspace(directory);
    const secret = join(directory, 'flotilla-tls');
    mkdirSync(secret);
    const authority = await Authority.make();
    const tls = { ca: authority.ca, ...(await authority.issue(['flotilla://shop/client/web'])) };
    writeFileSync(join(secret, 'ca.crt'), authority.ca);
    writeFileSync(join(secret, 'tokens'), 'the-token-that-jobs-use\n');
    for (const store of ['flotilla-0', 'flotilla-1', 'flotilla-2']) {
      const { cert, key } = await authority.issue([`flotilla://shop/store/${store}`], {
        more: [{ type: 'dns', value: 'flotilla' }],
      });
      writeFileSync(join(secret, `${store}.crt`), cert);
      writeFileSync(join(secret, `${store}.key`), key);
    }
    const api = await MockApi.start(temporaryDirectory());
    onTestFinished(() => api.close());
    const pods = new PodCluster(
      render(join(deploy, 'overlays', 'three-zone-tls')),
      directory,
      {
        'flotilla-tls': secret,
        'flotilla-gateway': secret,
      },
      api,
    );
    await pods.start();
    await pods.run(job(join(directory, 'shop', 'join')));
    const scaler = pods.startOne(
      ofKind(render(join(directory, 'shop', 'stores')), 'Deployment')[0] as Deployment,
    );
    resolveFrom(pods.names);
    const db = await connect({ endpoints: 'flotilla:7401', tls });
    await db.put('greeting', 'hello');
    expect(await pods.exec('get', 'greeting')).toEqual(['hello']);
    const servername = 'flotilla-gateway';
    const listener = await authority.issue(['flotilla://shop/client/gateway'], {
      more: [{ type: 'dns', value: servername }],
    });
    writeFileSync(join(secret, 'gateway.crt'), listener.cert);
    writeFileSync(join(secret, 'gateway.key'), listener.key);
    const gateway = await startGateway(pods, join(directory, 'shop', 'gateway'));
    using redis = new RespClient(connectTls({ ...gateway, ca: authority.ca, servername }));
    expect(await redis.call('GET greeting')).toMatch(/^-NOAUTH/);
    // The guide confines the gateway to a prefix.
    await db.put('redis/greeting', 'hi');
    expect(await redis.send('AUTH the-token-that-jobs-use', 'GET greeting')).toEqual(['+OK', '$hi']);
    expect(await scrape(authority.ca)).toContain('flotilla_ready');
    await expect(connect({ endpoints: 'flotilla:7401', tls: { ca: authority.ca } })).rejects.toThrow();
    await until(
      'the scaler to add groups',
      async () => (await db.admin.config()).groups.length === 3 || undefined,
    );
    expect((await scaler.stop()).code).toBe(0);
    await db.close();
    await pods.stop();
  },
  300_000,
);
