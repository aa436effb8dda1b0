import type { Socket, SocketPath } from '@flotilla/ports';
import { afterEach, expect, test } from 'vitest';
import { TestNetwork, until } from '../contract/real-lab.ts';
import { Allowance } from './allowance.ts';

const MESSAGES = 64;
const MESSAGE_BYTES = 16 * 1024;

interface Visitor {
  /** The server's end of the connection. */
  readonly socket: Socket;
  heard: number;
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

async function openPort(accepted: Visitor[], where = network): Promise<string> {
  let address = '';
  where.listen(
    '127.0.0.1:0',
    (socket) => {
      const visitor = { socket, heard: 0, isClosed: false };
      accepted.push(visitor);
      const onClose = (): void => {
        visitor.isClosed = true;
      };
      return { onOpen: () => {}, onMessage: () => visitor.heard++, onClose };
    },
    (result) => {
      if ('listener' in result) address = result.listener.address;
    },
  );
  await until(() => address !== '');
  return address;
}

/** Connects and sends a burst of messages. The returned function sends another burst. */
function talk(address: string, path: SocketPath = '/client'): () => void {
  const say = (): void => {
    for (let at = 0; at < MESSAGES; at++) socket.send(new Uint8Array(MESSAGE_BYTES));
  };
  const socket = network.dial(address, path, { onOpen: say, onMessage: () => {}, onClose: () => {} });
  return say;
}

test('throttles a connection until its first valid request', async () => {
  const accepted: Visitor[] = [];
  const address = await openPort(accepted);
  talk(address);
  await until(() => accepted.length === 1);
  talk(address);
  await until(() => accepted.length === 2);
  const [stranger, customer] = accepted as [Visitor, Visitor];
  customer.socket.vouch('customer');
  await until(() => customer.heard === MESSAGES);
  expect(stranger.heard).toBeGreaterThan(0);
  expect(stranger.heard).toBeLessThan(MESSAGES / 2);
  stranger.socket.vouch('customer');
  await until(() => stranger.heard === MESSAGES);
});

test('grants one burst for the cluster id, and throttles again when valid requests stop', async () => {
  const accepted: Visitor[] = [];
  const address = await openPort(accepted);
  const sayMore = talk(address);
  await until(() => accepted.length === 1);
  const [one] = accepted as [Visitor];
  await until(() => one.heard > 4);
  const before = one.heard;
  one.socket.vouch('guest');
  await until(() => one.heard >= before + MESSAGES / 4);
  one.socket.vouch('guest');
  expect(one.heard).toBeLessThan(MESSAGES / 2);
  one.socket.vouch('customer');
  await until(() => one.heard === MESSAGES);
  sayMore();
  sayMore();
  // A later connection finishes while this one is still throttled.
  talk(address);
  await until(() => accepted.length === 2);
  const other = accepted[1] as Visitor;
  other.socket.vouch('customer');
  await until(() => other.heard === MESSAGES && one.heard >= 2 * MESSAGES - before);
  expect(one.heard).toBeLessThan(3 * MESSAGES);
});

test.each([
  ['without a request', 'guest', false],
  ['after a valid request', 'customer', true],
] as const)(
  'the initial burst depends on how earlier connections closed: %s',
  async (_, standing, isRead) => {
    const accepted: Visitor[] = [];
    const address = await openPort(accepted);
    const visit = async (as: 'guest' | 'customer'): Promise<Visitor> => {
      const at = accepted.length;
      talk(address);
      await until(() => accepted.length > at);
      accepted[at]?.socket.vouch(as);
      return accepted[at] as Visitor;
    };
    // Enough wasted advances that the bucket cannot refill during the test.
    for (let left = 12; left > 0; left--) await visit('guest');
    await until(() => accepted.every(({ heard }) => heard >= MESSAGES / 4 - 1));
    for (const { socket } of accepted) {
      socket.vouch(standing);
      socket.terminate();
    }
    await until(() => accepted.every(({ isClosed }) => isClosed));
    const guest = await visit('guest');
    const later = await visit('customer');
    await until(() => later.heard === MESSAGES && (!isRead || guest.heard >= MESSAGES / 4 - 1));
    expect(guest.heard >= MESSAGES / 4 - 1).toBe(isRead);
  },
);

test('terminates a connection that is throttled too long, but not one with valid requests', async () => {
  // A share every 250 ms, and sixteen would be needed.
  const impatient = new TestNetwork({ tuning: { strangersBytesPerSecond: 256 * 1024, waitMsMax: 900 } });
  const accepted: Visitor[] = [];
  const address = await openPort(accepted, impatient);
  talk(address);
  await until(() => (accepted[0]?.heard ?? 0) > 4);
  accepted[0]?.socket.vouch('customer');
  talk(address);
  await until(() => accepted[1]?.isClosed === true);
  expect(accepted[1]?.heard).toBeLessThan(MESSAGES);
  expect(accepted[0]).toMatchObject({ heard: MESSAGES, isClosed: false });
  await impatient.closeAll();
});

test('a peer may send an address book of a thousand stores unthrottled', async () => {
  const accepted: Visitor[] = [];
  const address = await openPort(accepted);
  talk(address);
  // This uses up the only available share.
  await until(() => (accepted[0]?.heard ?? 0) > 4);
  talk(address, '/peer');
  await until(() => (accepted[1]?.heard ?? 0) >= 7);
});

test('a cancelled waiter does not consume a share', async () => {
  const given: string[] = [];
  const allowance = new Allowance(64 * 1024 * 1000);
  const gone = (): void => void given.push('gone');
  allowance.ask(gone);
  allowance.ask(() => given.push('first'));
  allowance.ask(() => given.push('second'));
  allowance.leave(gone);
  await until(() => given.length === 2);
  expect(given).toEqual(['first', 'second']);
});
