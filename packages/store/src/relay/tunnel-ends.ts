import type { Credential, Socket, SocketHandler, Timers, TrustLevel } from '@flotilla/ports';
import { encodeRelayedCaller, RelayEvent, type RelayedCaller, type RelayFrame } from '@flotilla/wire';
import { Tunnel, type TunnelName, type TunnelOwner } from './tunnel.ts';

/** The relaying store reports at least this often, so that a lost close frame cannot leave a connection open. */
const KEEPALIVE_MS = 5_000;
const SILENCE_MS_MAX = 4 * KEEPALIVE_MS;
/** Fewer newly read bytes are reported with the next request or keepalive. */
const REPORT_BYTES = 65_536;

/** The values of a reply's `note`. */
const trustLevels: readonly (TrustLevel | undefined)[] = [undefined, 'guest', 'customer'];

/** The client's connection at the relaying store. */
export interface RelayedClient {
  readonly access: RelayedCaller;
  /** Bytes that the client has not read yet. */
  readonly waitingBytes: number;
  /** Passes on a frame, and the trust that the serving store has granted since the last one. */
  deliver(frame: Uint8Array, trust: TrustLevel | undefined): void;
  close(reason: string): void;
}

/** The end at the relaying store. It reports how much the client has read, for the serving store's backpressure. */
export class ClientEnd extends Tunnel {
  readonly #client: RelayedClient;
  #deliveredBytes = 0;
  #reportedBytes = 0;
  #reportedAtMs = 0;

  constructor(owner: TunnelOwner, name: TunnelName, client: RelayedClient) {
    super(owner, name);
    this.#client = client;
  }

  /** Opens the tunnel. It must precede the first message. */
  open(): void {
    this.#report(RelayEvent.open, encodeRelayedCaller(this.#client.access));
  }

  forward(message: Uint8Array): void {
    this.#report(RelayEvent.message, message);
  }

  override tick(): void {
    super.tick();
    const isSilent = this.owner.now() - this.#reportedAtMs >= KEEPALIVE_MS;
    if (isSilent || this.#readBytes - this.#reportedBytes >= REPORT_BYTES) this.#report(RelayEvent.progress);
  }

  protected onFrame({ event, note, message }: RelayFrame): void {
    if (event !== RelayEvent.message) return;
    this.#deliveredBytes += message.length;
    this.#client.deliver(message, trustLevels[note]);
  }

  protected onClosed(): void {
    this.#client.close(`the relay to store ${this.name.peer} ended`);
  }

  get #readBytes(): number {
    return Math.max(this.#reportedBytes, this.#deliveredBytes - this.#client.waitingBytes);
  }

  #report(event: RelayEvent, message?: Uint8Array): void {
    this.#reportedBytes = this.#readBytes;
    this.#reportedAtMs = this.owner.now();
    this.transmit(event, this.#reportedBytes, message);
  }
}

/** The end at the serving store, which treats it as the client's socket. */
export class StoreEnd extends Tunnel implements Socket {
  readonly remoteAddress: string;
  readonly credential: Credential;
  handler: SocketHandler | undefined;
  readonly #timers: Timers;
  #sentBytes = 0;
  #readBytes = 0;
  #heardAtMs: number;
  #trust = 0;

  constructor(owner: TunnelOwner, name: TunnelName, timers: Timers, caller: RelayedCaller) {
    super(owner, name);
    this.#timers = timers;
    this.#heardAtMs = owner.now();
    this.remoteAddress = `${caller.address} through store ${name.peer}`;
    this.credential = caller.credential;
  }

  get bufferedBytes(): number {
    return this.#sentBytes - this.#readBytes;
  }

  send(bytes: Uint8Array): void {
    this.#sentBytes += bytes.length;
    this.transmit(RelayEvent.message, this.#trust, bytes);
    this.#trust = 0;
  }

  vouch(level: TrustLevel): void {
    this.#trust = Math.max(this.#trust, trustLevels.indexOf(level));
  }

  close(): void {
    this.shutdown();
  }

  terminate(): void {
    this.shutdown();
  }

  override tick(): void {
    super.tick();
    if (this.owner.now() - this.#heardAtMs > SILENCE_MS_MAX) this.shutdown();
  }

  protected onFrame({ event, note, message }: RelayFrame): void {
    this.#heardAtMs = this.owner.now();
    this.#readBytes = Math.min(note, this.#sentBytes);
    if (event === RelayEvent.message) this.handler?.onMessage(message);
  }

  protected onClosed(): void {
    // A socket never reports its end from inside `send` or `close`.
    this.#timers.soon(() => this.handler?.onClose('the relay ended'));
  }
}
