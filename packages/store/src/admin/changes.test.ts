import { expect, test, vi } from 'vitest';
import { Changes, type ChangesOptions } from './changes.ts';

test('a leader that has not applied earlier terms rejects a replacement as retryable', () => {
  const replicas = [{ raftId: 1, storeId: 's1' }];
  const config = { controller: { gid: 0, replicas }, groups: [], stores: [{ storeId: 's2' }] };
  const leader = { isLeader: true, isServing: false, machine: { config, hasAnswered: () => false } };
  const reports: ChangesOptions['reports'] = (done) => done(new Map());
  const changes = new Changes({ host: { replica: () => leader }, reports } as unknown as ChangesOptions);
  const reply = vi.fn();
  const params = { requestId: 'r', plan: false, gid: 0, from: 's1', to: 's2' };
  changes.request({ method: 'replace', params }, 'test', 0, reply);
  expect(reply.mock.calls).toMatchObject([[{ code: 'no-leader', retry: 'backoff' }]]);
});
