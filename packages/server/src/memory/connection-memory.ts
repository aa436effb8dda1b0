import type { Refusal } from '@flotilla/transport';

/** The memory of a client's connection, without its requests and replies. */
const CONNECTION_BYTES = { plaintext: 20 * 1024, tls: 64 * 1024 } as const;

/** Keeps the connections of clients within their share of the memory. */
export class ConnectionMemory {
  readonly #eachBytes: number;
  readonly #clientsMax: number;

  constructor(shareBytes: number, hasTls: boolean) {
    this.#eachBytes = CONNECTION_BYTES[hasTls ? 'tls' : 'plaintext'];
    this.#clientsMax = Math.floor(shareBytes / this.#eachBytes);
  }

  bytesOf(clients: number): number {
    return clients * this.#eachBytes;
  }

  /** Returns why no further client may connect, or undefined if one may. */
  refusal(openClients: number): Refusal | undefined {
    if (openClients < this.#clientsMax) return undefined;
    const reason = `the store's memory allows ${this.#clientsMax} client connections`;
    return { status: 503, text: `${reason}; close unused clients or give the store more memory` };
  }
}
