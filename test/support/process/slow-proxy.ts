import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

const HOST = '127.0.0.1';
/** 2 Mbit/s. */
const BYTES_PER_MS = 250;
const PART_BYTES = 8_192;
/** Makes up for late timers. */
const BURST_MS = 100;

/** A TCP proxy to a local port. Its connections share 2 Mbit/s in each direction. */
export class SlowProxy implements Disposable {
  targetPort = 0;
  /** Forwarded in both directions. */
  bytes = 0;
  readonly #sockets = new Set<Socket>();
  readonly #freeAtMs = { up: 0, down: 0 };
  readonly #server = createServer({ noDelay: true }, (client) => {
    const target = connect({ host: HOST, port: this.targetPort, noDelay: true });
    for (const socket of [client, target]) this.#sockets.add(socket.on('error', () => {}));
    this.#copy(client, target, 'up').catch(() => target.destroy());
    this.#copy(target, client, 'down').catch(() => client.destroy());
  });

  /** Returns the address of the proxy. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, HOST), 'listening');
    return `${HOST}:${(this.#server.address() as AddressInfo).port}`;
  }

  [Symbol.dispose](): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #copy(from: Socket, to: Socket, direction: 'up' | 'down'): Promise<void> {
    for await (const chunk of from as AsyncIterable<Buffer>) {
      for (let at = 0; at < chunk.length && !to.destroyed; at += PART_BYTES) {
        const part = chunk.subarray(at, at + PART_BYTES);
        const nowMs = performance.now();
        const dueMs = Math.max(this.#freeAtMs[direction], nowMs - BURST_MS) + part.length / BYTES_PER_MS;
        this.#freeAtMs[direction] = dueMs;
        if (dueMs > nowMs) await sleep(dueMs - nowMs);
        this.bytes += part.length;
        to.write(part);
      }
    }
    to.end();
  }
}
