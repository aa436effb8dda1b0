import type { Listener, Network, Socket, SocketHandler, SocketPath } from '@flotilla/ports';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';

/** The environment in which the suite creates networks and advances time. */
export interface NetworkHarness {
  /** Returns the network of one process. `node` is used only in messages. */
  network(node: string): Network;
  /** An address for which each `listen` picks a free port. */
  readonly anyAddress: string;
  /** An address without a listener. */
  readonly deadAddress: string;
  /** Runs until the condition holds; fails if it never does. */
  until(condition: () => boolean): Promise<void>;
  /** Waits for in-flight events. */
  settle(): Promise<void>;
  close(): Promise<void>;
}

/** Records all socket events in order. */
class Recorder implements SocketHandler {
  readonly events: string[] = [];
  readonly messages: Uint8Array[] = [];
  socket: Socket | undefined;
  path: SocketPath | undefined;
  closed: string | undefined;

  onOpen(): void {
    this.events.push('open');
  }

  onMessage(bytes: Uint8Array): void {
    this.events.push(`message ${bytes.length}`);
    this.messages.push(bytes);
  }

  onClose(reason: string): void {
    this.events.push('close');
    this.closed = reason;
  }
}

export function networkContract(
  name: string,
  makeHarness: () => NetworkHarness | Promise<NetworkHarness>,
): void {
  describe(`network contract: ${name}`, () => {
    let harness: NetworkHarness;
    beforeEach(async () => {
      harness = await makeHarness();
    });
    afterEach(() => harness.close());

    async function listen(
      accept: (socket: Socket, path: SocketPath) => SocketHandler | undefined,
      address = harness.anyAddress,
    ): Promise<Listener> {
      let result: { listener?: Listener; failure?: Error } | undefined;
      harness.network('server').listen(address, accept, (outcome) => {
        result = outcome;
      });
      await harness.until(() => result !== undefined);
      if (result?.listener === undefined) throw result?.failure ?? new Error('no listener');
      return result.listener;
    }

    /** A listener, a dialled socket and the accepted one, both open. */
    async function pair(path: SocketPath = '/peer') {
      const server = new Recorder();
      const listener = await listen((socket, path) => {
        server.socket = socket;
        server.path = path;
        return server;
      });
      const client = new Recorder();
      const socket = harness.network('client').dial(listener.address, path, client);
      client.socket = socket;
      await harness.until(() => client.events.length > 0 && server.events.length > 0);
      // A network may rate-limit or close unauthenticated connections.
      server.socket?.vouch('member');
      return { listener, client, server, there: socket, back: server.socket as Socket };
    }

    test('both ends get one open event, and the server sees the path', async () => {
      for (const path of ['/peer', '/client'] as const) {
        const { client, server } = await pair(path);
        expect(server.path).toBe(path);
        await harness.settle();
        expect([client.events, server.events]).toEqual([['open'], ['open']]);
      }
    });

    test('messages arrive whole and in order, in both directions', async () => {
      const { client, server, there, back } = await pair();
      for (let count = 0; count < 300; count++) {
        there.send(Uint8Array.of(count & 255, count >> 8));
        back.send(Uint8Array.of(count >> 8, count & 255));
      }
      await harness.until(() => server.messages.length === 300 && client.messages.length === 300);
      expect(server.messages.map((bytes) => (bytes[0] as number) + 256 * (bytes[1] as number))).toEqual(
        Array.from({ length: 300 }, (_, count) => count),
      );
      expect(client.messages.map((bytes) => (bytes[1] as number) + 256 * (bytes[0] as number))).toEqual(
        Array.from({ length: 300 }, (_, count) => count),
      );
    });

    test('empty and multi-megabyte messages arrive intact', async () => {
      const { server, client, there, back } = await pair();
      const large = new Uint8Array(3_000_000);
      for (let at = 0; at < large.length; at++) large[at] = (at * 31) & 255;
      there.send(large);
      there.send(new Uint8Array(0));
      back.send(large);
      await harness.until(() => server.messages.length === 2 && client.messages.length === 1);
      expect(Buffer.compare(server.messages[0] as Uint8Array, large)).toBe(0);
      expect(server.messages[1]?.length).toBe(0);
      expect(Buffer.compare(client.messages[0] as Uint8Array, large)).toBe(0);
    });

    test('the receiver owns plain bytes that share no memory with the sender', async () => {
      const { server, there } = await pair();
      const sent = Uint8Array.of(1, 2, 3);
      there.send(sent);
      await harness.until(() => server.messages.length === 1);
      const received = server.messages[0] as Uint8Array;
      expect(Object.getPrototypeOf(received)).toBe(Uint8Array.prototype);
      received[0] = 9;
      expect([...sent]).toEqual([1, 2, 3]);
      sent[1] = 9;
      expect([...received]).toEqual([9, 2, 3]);
    });

    test('the server may send from inside accept', async () => {
      const client = new Recorder();
      const listener = await listen((socket) => {
        socket.send(Uint8Array.of(7));
        return new Recorder();
      });
      harness.network('client').dial(listener.address, '/peer', client);
      await harness.until(() => client.messages.length === 1);
      expect(client.events).toEqual(['open', 'message 1']);
    });

    test('a refused socket closes at the dialler', async () => {
      const client = new Recorder();
      const listener = await listen(() => undefined);
      harness.network('client').dial(listener.address, '/peer', client);
      await harness.until(() => client.closed !== undefined);
      await harness.settle();
      expect(client.events.filter((event) => event === 'close')).toHaveLength(1);
      expect(client.messages).toHaveLength(0);
    });

    test('dialling an address without a listener yields one close with a reason', async () => {
      for (const address of [harness.deadAddress, 'not an address']) {
        const client = new Recorder();
        harness.network('client').dial(address, '/peer', client);
        expect(client.events).toEqual([]); // Never before `dial` has returned.
        await harness.until(() => client.closed !== undefined);
        await harness.settle();
        expect(client.events).toEqual(['close']);
        expect(client.closed).not.toBe('');
      }
    });

    test('what was sent before a close arrives before it', async () => {
      const { server, there } = await pair();
      for (let count = 0; count < 20; count++) there.send(new Uint8Array(10_000));
      there.close('that was all');
      await harness.until(() => server.closed !== undefined);
      expect(server.events).toEqual(['open', ...Array(20).fill('message 10000'), 'close']);
      expect(server.closed).toBe('that was all');
    });

    test('both ends get one asynchronous close event, and nothing after it', async () => {
      const { client, server, there, back } = await pair();
      there.close('enough');
      expect(client.closed).toBeUndefined();
      there.close('again');
      there.send(Uint8Array.of(1));
      back.send(Uint8Array.of(2));
      await harness.until(() => client.closed !== undefined && server.closed !== undefined);
      back.send(Uint8Array.of(3));
      back.close('late');
      back.terminate();
      there.terminate();
      await harness.settle();
      expect(client.events).toEqual(['open', 'close']);
      expect(server.events).toEqual(['open', 'close']);
    });

    test('terminate ends both sides', async () => {
      const { client, server, back } = await pair();
      back.terminate();
      expect(server.closed).toBeUndefined();
      await harness.until(() => client.closed !== undefined && server.closed !== undefined);
      await harness.settle();
      expect(client.events).toEqual(['open', 'close']);
      expect(server.events).toEqual(['open', 'close']);
    });

    test('a cancelled dial closes without opening', async () => {
      const listener = await listen(() => new Recorder());
      const client = new Recorder();
      harness.network('client').dial(listener.address, '/peer', client).close('changed my mind');
      await harness.until(() => client.closed !== undefined);
      await harness.settle();
      expect(client.events).toEqual(['close']);
    });

    test('a long close reason is truncated, not rejected', async () => {
      const { server, there } = await pair();
      there.close('ä'.repeat(400));
      await harness.until(() => server.closed !== undefined);
      expect(server.closed?.startsWith('ää')).toBe(true);
    });

    test('closing a listener closes what it accepted, calls back, and frees the address', async () => {
      const { listener, client, server } = await pair();
      let closed = false;
      listener.close(() => {
        closed = true;
      });
      await harness.until(() => closed && client.closed !== undefined && server.closed !== undefined);
      const late = new Recorder();
      harness.network('client').dial(listener.address, '/peer', late);
      await harness.until(() => late.closed !== undefined);
      expect(late.events).toEqual(['close']);
      const again = await listen(() => new Recorder(), listener.address);
      expect(again.address).toBe(listener.address);
    });

    test('listening on an address in use fails with an error that names it', async () => {
      const { listener } = await pair();
      await expect(listen(() => undefined, listener.address)).rejects.toThrow(listener.address);
    });

    test('bufferedBytes returns to zero after delivery', async () => {
      const { there, server } = await pair();
      for (let count = 0; count < 50; count++) there.send(new Uint8Array(100_000));
      await harness.until(() => server.messages.length === 50);
      await harness.until(() => there.bufferedBytes === 0);
    });
  });
}
