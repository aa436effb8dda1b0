import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { resolveZone } from '../../packages/server/src/kubernetes-zone.ts';
import { removeDirectories, temporaryDirectory } from '../process/harness/resources.ts';
import { Authority } from './certificates.ts';

afterAll(removeDirectories);

const labelled = JSON.stringify({ metadata: { labels: { 'topology.kubernetes.io/zone': 'b' } } });

/** Resolves the zone against a mock API server that gives these responses in order. */
async function lookUp(responses: readonly (string | number)[], { zone = '', isTrusted = true } = {}) {
  const authority = await Authority.make();
  const requests: string[] = [];
  const identity = await authority.issue([], { more: [{ type: 'ip', value: '127.0.0.1' }] });
  const server = createServer(identity, ({ url, headers }, response) => {
    const next = responses[requests.push(`${url} ${headers.authorization}`) - 1];
    if (typeof next === 'number') response.writeHead(next).end();
    else response.end(next);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const directory = temporaryDirectory();
  writeFileSync(join(directory, 'ca.crt'), (isTrusted ? authority : await Authority.make()).ca);
  writeFileSync(join(directory, 'token'), 'secret\n');
  const kubernetesApi = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const events: string[] = [];
  const found = await resolveZone(
    { zone, node: 'n1', kubernetesApi, kubernetesCredentials: directory },
    { log: (_level, event) => void events.push(event) },
    0,
  );
  return { zone: found, requests, failures: events.length };
}

test('the zone is the label of the node', async () => {
  expect(await lookUp([labelled])).toEqual({
    zone: 'b',
    requests: ['/api/v1/nodes/n1 Bearer secret'],
    failures: 0,
  });
  expect(await lookUp(['{"metadata":{}}'])).toMatchObject({ zone: '', failures: 0 });
});

test('a configured zone needs no request', async () => {
  expect(await lookUp([labelled], { zone: 'a' })).toEqual({ zone: 'a', requests: [], failures: 0 });
});

test('failures are logged and retried, and leave the zone unknown', async () => {
  expect(await lookUp([503, '{', labelled])).toMatchObject({ zone: 'b', failures: 2 });
  expect(await lookUp([403, 403, 403])).toMatchObject({ zone: '', failures: 3 });
});

test('the token is not sent to a server with an untrusted certificate', async () => {
  expect(await lookUp([labelled], { isTrusted: false })).toEqual({ zone: '', requests: [], failures: 3 });
});
