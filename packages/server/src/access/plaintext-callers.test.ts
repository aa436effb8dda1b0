import { EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { expect, test, vi } from 'vitest';
import { PlaintextCallers } from './plaintext-callers.ts';

function setup() {
  const log = vi.fn();
  const clock = { monoMs: vi.fn(() => 0) };
  const callers = new PlaintextCallers({ storeId: 's1', userOf: () => undefined, clock, log: { log } });
  const open = (remoteAddress: string, url = '/client'): EventEmitter => {
    const socket = Object.assign(new EventEmitter(), { remoteAddress });
    callers.record({ socket, url } as unknown as IncomingMessage);
    return socket;
  };
  return { log, clock, open, evidence: () => callers.conditions([])[0]?.evidence };
}

test('reports how long ago a caller disconnected', () => {
  const { clock, open, evidence } = setup();
  const socket = open('::ffff:10.0.0.9', '/metrics?chosen=text');
  clock.monoMs.mockReturnValue(60_000);
  socket.emit('close');
  clock.monoMs.mockReturnValue(90_000);
  expect(evidence()).toBe('without TLS: HTTP /metrics from 10.0.0.9 (30 s ago)');
});

test.each([
  [255, 0],
  [256, 1],
])(
  'after %i other callers, one is logged %i more times, and is still shown while connected',
  (others, logged) => {
    const { log, open, evidence } = setup();
    open('10.0.0.9');
    for (let at = 0; at < others; at++) open(`10.0.1.${at}`).emit('close');
    expect(evidence()).toMatch(/^without TLS: client or gateway from 10.0.0.9 \(now\).* and more/);
    log.mockClear();
    open('10.0.0.9');
    expect(log).toHaveBeenCalledTimes(logged);
  },
);
