import { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { expect, test } from 'vitest';
import { hostRefusal } from './host-check.ts';

function statusOf(url: string, host: string, socket = new Socket()): number | undefined {
  const request = { url, headers: { host }, socket };
  return hostRefusal(request, 's1.db.internal:7401', ['https://proxy.example'])?.status;
}

test.each(['127.0.0.1:7401', '[::1]:7401', 'localhost:80', '10.0.0.1', 'S1.db.internal:80', 'proxy.example'])(
  'a store answers under the name %s',
  (host) => expect(statusOf('/metrics', host)).toBeUndefined(),
);

test.each(['other.example:7401', '127.0.0.1.other.example', 'localhost.other.example', ''])(
  'without TLS, only probes and clients may use the name "%s"',
  (host) => {
    for (const url of ['/metrics', '/api/status?x', '/console', '/console/live', '/client/keys', '/other']) {
      expect(statusOf(url, host)).toBe(403);
      expect(statusOf(url, host, new TLSSocket(new Socket()))).toBeUndefined();
    }
    for (const url of ['/startupz', '/livez', '/readyz?verbose', '/client'])
      expect(statusOf(url, host)).toBeUndefined();
  },
);
