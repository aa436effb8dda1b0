import dns from 'node:dns';
import { afterEach, expect, test, vi } from 'vitest';
import { WsNetwork } from './network.ts';

// Uses real dials and a mock resolver. Port 1 is closed, so a refused connection shows that the name was
// resolved.

type LookupCallback = (error: Error | null, addresses?: readonly dns.LookupAddress[]) => void;

const loopback = [{ address: '127.0.0.1', family: 4 }];

function slowResolver(tuning = {}) {
  const lookups: LookupCallback[] = [];
  const lookup = (_host: string, _options: object, callback: LookupCallback): void =>
    void lookups.push(callback);
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as never);
  const network = new WsNetwork({ tuning });
  const dial = (host = 'store.test') => {
    const { promise: ended, resolve: onClose } = Promise.withResolvers<string>();
    const socket = network.dial(`${host}:1`, '/peer', { onOpen: () => {}, onMessage: () => {}, onClose });
    return { socket, ended };
  };
  const giveUp = async (): Promise<void> => {
    const { socket, ended } = dial();
    socket.terminate();
    await ended;
  };
  return { asked: lookups, dial, giveUp };
}

afterEach(() => {
  vi.restoreAllMocks();
});

test('concurrent dials to a host share one lookup, and a later dial starts another', async () => {
  const { asked: lookups, dial, giveUp } = slowResolver();
  await giveUp();
  const dials = [dial(), dial()];
  expect(lookups).toHaveLength(1);
  lookups[0]?.(null, loopback);
  for (const { ended } of dials) expect(await ended).toMatch(/refused/i);
  await giveUp();
  expect(lookups).toHaveLength(2);
  dial('other.test').socket.terminate();
  expect(lookups).toHaveLength(3);
});

test('a late result serves only the next dial', async () => {
  const { asked: lookups, dial, giveUp } = slowResolver();
  await giveUp();
  lookups[0]?.(null, loopback);
  const { ended } = dial();
  expect(lookups).toHaveLength(1);
  expect(await ended).toMatch(/refused/i);
  await giveUp();
  expect(lookups).toHaveLength(2);
});

test('reports the error for each address when all of them fail', async () => {
  const { asked: lookups, dial } = slowResolver();
  const { ended } = dial();
  lookups[0]?.(null, [...loopback, { address: '::1', family: 6 }]);
  expect(await ended).toMatch(/ECONNREFUSED 127\.0\.0\.1:1; .* ::1:1/);
});

test('discards late failures, and late results after ten seconds', async () => {
  const { asked: lookups, giveUp } = slowResolver();
  await giveUp();
  lookups[0]?.(new Error('no such name'));
  await giveUp();
  expect(lookups).toHaveLength(2);
  lookups[1]?.(null, loopback);
  vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 10_001);
  await giveUp();
  expect(lookups).toHaveLength(3);
});

test('a dial that times out names a silent resolver', async () => {
  const { dial } = slowResolver({ handshakeTimeoutMs: 1 });
  expect(await dial().ended).toBe('the DNS lookup of store.test got no answer');
});

test('a resolver that has answered is not blamed', async () => {
  const { asked: lookups, dial } = slowResolver();
  const { socket, ended } = dial();
  lookups[0]?.(null, loopback);
  expect(socket.dialProblem).toBeUndefined();
  await ended;
});
