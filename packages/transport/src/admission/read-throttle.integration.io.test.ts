import type { Socket, SocketPath } from '@flotilla/ports';
import { afterEach, expect, test } from 'vitest';
import { TestNetwork, until } from '../../contract/real-lab.ts';
import { SharedRateLimit } from './shared-rate-limit.ts';

const MESSAGES = 64;
const MESSAGE_BYTES = 16 * 1024;

interface AcceptedConnection {
  /** The server's end of the connection. */
  readonly socket: Socket;
  received: number;
  isClosed: boolean;
}

/**
 * At one byte per second, a throttled socket is effectively blocked after its free bytes and the first share.
 */
const network = new TestNetwork({
  tuning: {
    strangersBytesPerSecond: 1,
    guestsBytesPerSecond: 1,
    guestBytes: (MESSAGES / 4) * MESSAGE_BYTES,
    customerBytes: 2 * MESSAGES * MESSAGE_BYTES,
    closeTimeoutMs: 200,
    waitMsMax: 86_400_000,
  },
});
afterEach(() => network.closeAll());

async function openPort(accepted: AcceptedConnection[], where = network): Promise<string> {
  let address = '';
  where.listen(
    '127.0.0.1:0',
    (socket) => {
      const connection = { socket, received: 0, isClosed: false };
      accepted.push(connection);
      const onClose = (): void => {
        connection.isClosed = true;
      };
      return { onOpen: () => {}, onMessage: () => connection.received++, onClose };
    },
    (result) => {
      if ('listener' in result) address = result.listener.address;
    },
  );
  await until(() => address !== '');
  return address;
}

/** Connects and sends a burst of messages. The returned function sends another burst. */
function connectAndSend(address: string, path: SocketPath = '/client'): () => void {
  const sendBurst = (): void => {
    for (let at = 0; at < MESSAGES; at++) socket.send(new Uint8Array(MESSAGE_BYTES));
  };
  const socket = network.dial(address, path, { onOpen: sendBurst, onMessage: () => {}, onClose: () => {} });
  return sendBurst;
}

test('throttles a connection until its first valid request', async () => {
  const accepted: AcceptedConnection[] = [];
  const address = await openPort(accepted);
  connectAndSend(address);
  await until(() => accepted.length === 1);
  connectAndSend(address);
  await until(() => accepted.length === 2);
  const [unauthenticated, client] = accepted as [AcceptedConnection, AcceptedConnection];
  client.socket.vouch('customer');
  await until(() => client.received === MESSAGES);
  expect(unauthenticated.received).toBeGreaterThan(0);
  expect(unauthenticated.received).toBeLessThan(MESSAGES / 2);
  unauthenticated.socket.vouch('customer');
  await until(() => unauthenticated.received === MESSAGES);
});

test('grants one burst for the cluster id, and throttles again when valid requests stop', async () => {
  const accepted: AcceptedConnection[] = [];
  const address = await openPort(accepted);
  const sendMore = connectAndSend(address);
  await until(() => accepted.length === 1);
  const [one] = accepted as [AcceptedConnection];
  await until(() => one.received > 4);
  const before = one.received;
  one.socket.vouch('guest');
  await until(() => one.received >= before + MESSAGES / 4);
  one.socket.vouch('guest');
  expect(one.received).toBeLessThan(MESSAGES / 2);
  one.socket.vouch('customer');
  await until(() => one.received === MESSAGES);
  sendMore();
  sendMore();
  // A later connection finishes while this one is still throttled.
  connectAndSend(address);
  await until(() => accepted.length === 2);
  const other = accepted[1] as AcceptedConnection;
  other.socket.vouch('customer');
  await until(() => other.received === MESSAGES && one.received >= 2 * MESSAGES - before);
  expect(one.received).toBeLessThan(3 * MESSAGES);
});

test.each([
  ['without a request', 'guest', false],
  ['after a valid request', 'customer', true],
] as const)(
  'the initial burst depends on how earlier connections closed: %s',
  async (_, standing, isRead) => {
    const accepted: AcceptedConnection[] = [];
    const address = await openPort(accepted);
    const connectAs = async (as: 'guest' | 'customer'): Promise<AcceptedConnection> => {
      const at = accepted.length;
      connectAndSend(address);
      await until(() => accepted.length > at);
      accepted[at]?.socket.vouch(as);
      return accepted[at] as AcceptedConnection;
    };
    // Enough wasted advances that the bucket cannot refill during the test.
    for (let left = 12; left > 0; left--) await connectAs('guest');
    await until(() => accepted.every(({ received }) => received >= MESSAGES / 4 - 1));
    for (const { socket } of accepted) {
      socket.vouch(standing);
      socket.terminate();
    }
    await until(() => accepted.every(({ isClosed }) => isClosed));
    const identified = await connectAs('guest');
    const later = await connectAs('customer');
    await until(() => later.received === MESSAGES && (!isRead || identified.received >= MESSAGES / 4 - 1));
    expect(identified.received >= MESSAGES / 4 - 1).toBe(isRead);
  },
);

test('reads all large messages of senders that take turns, and then holds nothing', async () => {
  const small = new TestNetwork({ tuning: { arrivingBytesMax: 4 * 1024 * 1024 } });
  const accepted: AcceptedConnection[] = [];
  const address = await openPort(accepted, small);
  const ignored = { onOpen: () => opened++, onMessage: () => {}, onClose: () => {} };
  let opened = 0;
  const senders = Array.from({ length: 8 }, () => network.dial(address, '/client', ignored));
  await until(() => opened === senders.length);
  for (const { socket } of accepted) socket.vouch('member');
  for (const sender of senders)
    for (const bytes of [10, 600_000, 200, 600_000]) sender.send(new Uint8Array(bytes));
  await until(() => accepted.every(({ received }) => received === 4));
  expect(small.arrivingBytes).toBe(0);
  await small.closeAll();
});

test('terminates a connection that is throttled too long, but not one with valid requests', async () => {
  // A share every 250 ms, and sixteen would be needed.
  const impatient = new TestNetwork({ tuning: { strangersBytesPerSecond: 256 * 1024, waitMsMax: 900 } });
  const accepted: AcceptedConnection[] = [];
  const address = await openPort(accepted, impatient);
  connectAndSend(address);
  await until(() => (accepted[0]?.received ?? 0) > 4);
  accepted[0]?.socket.vouch('customer');
  connectAndSend(address);
  await until(() => accepted[1]?.isClosed === true);
  expect(accepted[1]?.received).toBeLessThan(MESSAGES);
  expect(accepted[0]).toMatchObject({ received: MESSAGES, isClosed: false });
  await impatient.closeAll();
});

test('a peer may send an address book of a thousand stores unthrottled', async () => {
  const accepted: AcceptedConnection[] = [];
  const address = await openPort(accepted);
  connectAndSend(address);
  // This uses up the only available share.
  await until(() => (accepted[0]?.received ?? 0) > 4);
  connectAndSend(address, '/peer');
  await until(() => (accepted[1]?.received ?? 0) >= 7);
});

test('a cancelled waiter does not consume a share', async () => {
  const given: string[] = [];
  const rateLimit = new SharedRateLimit(64 * 1024 * 1000);
  const gone = (): void => void given.push('gone');
  rateLimit.request(gone);
  rateLimit.request(() => given.push('first'));
  rateLimit.request(() => given.push('second'));
  rateLimit.cancel(gone);
  await until(() => given.length === 2);
  expect(given).toEqual(['first', 'second']);
});
