import { CorruptionError } from '@flotilla/base';
import type { ControllerGroup } from '@flotilla/controller';
import { expect, test, vi } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

function corrupt(): never {
  throw new CorruptionError('injected corruption');
}

test('a change whose plan cannot be read quarantines the controller replica and succeeds when retried', () => {
  const cluster = new ClusterFixture().bootstrap();
  const leader = cluster.leader(0);
  const replica = leader.node.host.replica(0);
  vi.spyOn(replica?.machine as ControllerGroup, 'configAt').mockImplementation(corrupt);
  const request = { requestId: 'join', groups: [{ gid: 4, stores: ['s1', 's2', 's3'] }] };
  const first = cluster.client(leader).admin('join', request);
  cluster.until(() => first.value !== undefined);
  expect(first.value).toMatchObject({ ok: false, retry: 'backoff' });
  expect(replica?.broken).toBe('injected corruption');
  cluster.run(3_000);
  const retry = cluster.client(cluster.leader(0)).admin('join', request);
  cluster.until(() => retry.value !== undefined);
  expect(retry.value).toMatchObject({ ok: true });
});
