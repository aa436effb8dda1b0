import { EMPTY_CONFIG } from '@flotilla/controller';
import { expect, test, vi } from 'vitest';
import type { ChangeRequest } from './change-rules.ts';
import { Changes, type ChangesOptions } from './changes.ts';

const change = { requestId: 'r', plan: false };

test.each<ChangeRequest>([
  { method: 'replace', params: { ...change, gid: 0, from: 's1', to: 's2' } },
  // Loads for an outdated shard count would get a final refusal.
  { method: 'rebalance', params: change },
  { method: 'drain', params: { ...change, store: 's1' } },
  { method: 'forget', params: { requestId: 'r', store: 's1' } },
  { method: 'leave', params: { ...change, plan: true, gids: [1] } },
])('a leader that has not applied earlier terms rejects $method as retryable', (request) => {
  const machine = { config: EMPTY_CONFIG, hasAnswered: () => false };
  const host = { replica: () => ({ isLeader: true, isServing: false, machine }), propose: vi.fn() };
  const reports: ChangesOptions['reports'] = (done) => done(new Map());
  const codec = { encode: () => new Uint8Array(0) };
  const reply = vi.fn();
  new Changes({ host, codec, reports } as unknown as ChangesOptions).request(request, 'test', 0, reply);
  expect(reply.mock.calls).toMatchObject([[{ code: 'no-leader', retry: 'backoff' }]]);
  expect(host.propose).not.toHaveBeenCalled();
});
