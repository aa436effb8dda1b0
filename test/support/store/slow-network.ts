import type { Socket, SocketHandler } from '@flotilla/ports';
import type { ClusterFixture } from './cluster.ts';

/** The size of a TLS record, which is the most that arrives unnoticed. */
const CHUNK_BYTES = 16_384;

interface Sender {
  readonly socket: Socket;
  /** Each begins with a byte that is 1 at the end of a message. */
  readonly chunks: Uint8Array[];
  queuedBytes: number;
}

/**
 * Makes the sockets of a cluster deliver messages in parts, and limits the bandwidth between two sets of nodes. The
 * connections take turns in each direction. Create it before the stores start.
 */
export class SlowNetwork {
  bytesPerMs: number = Number.POSITIVE_INFINITY;
  /** The bytes that have crossed the slow link, in both directions. */
  bytes = 0;
  readonly #cluster: ClusterFixture;
  readonly #directions: readonly { from: RegExp; to: RegExp; turns: Sender[] }[];

  constructor(cluster: ClusterFixture, one: RegExp, other: RegExp) {
    this.#cluster = cluster;
    this.#directions = [
      { from: one, to: other, turns: [] },
      { from: other, to: one, turns: [] },
    ];
    const create = cluster.hub.network.bind(cluster.hub);
    cluster.hub.network = (node) => {
      const network = create(node);
      const dial = network.dial.bind(network);
      const listen = network.listen.bind(network);
      network.dial = (address, path, handler) => {
        const received = { bytes: 0 };
        return this.#wrap(node, dial(address, path, reassembling(handler, received)), received);
      };
      network.listen = (address, accept, done) => {
        const acceptWrapped: typeof accept = (socket, path) => {
          const received = { bytes: 0 };
          const handler = accept(this.#wrap(node, socket, received), path);
          return handler && reassembling(handler, received);
        };
        listen(address, acceptWrapped, done);
      };
      return network;
    };
  }

  #wrap(node: string, socket: Socket, received: { bytes: number }): Socket {
    const { remoteAddress, credential } = socket;
    const turns = this.#directions.find(({ from, to }) => from.test(node) && to.test(remoteAddress))?.turns;
    const sender: Sender = { socket, chunks: [], queuedBytes: 0 };
    return {
      remoteAddress,
      credential,
      get receivedBytes() {
        return received.bytes;
      },
      get bufferedBytes() {
        return sender.queuedBytes;
      },
      send: (bytes) => {
        for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
          const end = at + CHUNK_BYTES;
          const chunk = Buffer.concat([Uint8Array.of(Number(end >= bytes.length)), bytes.subarray(at, end)]);
          if (turns === undefined) {
            socket.send(chunk);
            continue;
          }
          sender.queuedBytes += chunk.length;
          if (sender.chunks.push(chunk) === 1 && turns.push(sender) === 1) this.#transmit(turns);
        }
      },
      close: (reason) => socket.close(reason),
      terminate: () => socket.terminate(),
      vouch: () => {},
    };
  }

  #transmit(turns: Sender[]): void {
    const [sender] = turns;
    const chunk = sender?.chunks[0];
    if (sender === undefined || chunk === undefined) return;
    this.#cluster.time.set(chunk.length / this.bytesPerMs, () => {
      this.bytes += chunk.length;
      sender.queuedBytes -= chunk.length;
      sender.socket.send(chunk);
      sender.chunks.shift();
      turns.shift();
      if (sender.chunks.length > 0) turns.push(sender);
      this.#transmit(turns);
    });
  }
}

function reassembling(handler: SocketHandler, received: { bytes: number }): SocketHandler {
  const parts: Uint8Array[] = [];
  return {
    onOpen: () => handler.onOpen(),
    onClose: (reason, refusal) => handler.onClose(reason, refusal),
    onMessage(chunk) {
      received.bytes += chunk.length;
      parts.push(chunk.subarray(1));
      if (chunk[0] === 1) handler.onMessage(new Uint8Array(Buffer.concat(parts.splice(0))));
    },
  };
}
