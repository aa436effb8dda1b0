import { DecodeError, u32At, utf8Encode, Writer } from '@flotilla/base';
import type { Socket, SocketHandler, TimerId } from '@flotilla/ports';
import {
  beginFrame,
  type ClientWelcome,
  entryFormats,
  FrameKind,
  limits,
  openFrame,
  protocol,
  Role,
  readClientWelcome,
  readRefusal,
  SESSION_BYTES,
  SESSION_USER_AT,
  sealFrame,
  writeHello,
} from '@flotilla/wire';
import { ClientCapability } from '@flotilla/wire/internal/capabilities';
import { PongTag } from '@flotilla/wire/internal/pongs';
import { type ClientPorts, tuning } from '../options.ts';
import { TransferMonitor } from './transfer-monitor.ts';

/**
 * Why a channel ended. A channel is one socket to a store: it dials, performs the handshake and delivers
 * frames. An invalid frame closes only that socket.
 */

export interface ChannelEnd {
  /** `refused`: rejected with a reason; `protocol`: invalid data; `unreachable`: no response. */
  readonly kind: 'refused' | 'protocol' | 'unreachable' | 'lost';
  /** The store's refusal code, such as `wrong-cluster`; otherwise empty. */
  readonly refusal: string;
  readonly reason: string;
}

export interface ChannelEvents {
  onWelcome(welcome: ClientWelcome, channel: Channel): void;
  onFrame(kind: number, body: Uint8Array): void;
  /** Reports the end of the channel, as its last event. Called once, even if the store was never reached. */
  onEnd(end: ChannelEnd, channel: Channel): void;
}

export class Channel implements SocketHandler {
  readonly address: string;
  /** The store to which the one at `address` should relay the connection, or empty. */
  readonly relayTo: string;
  /** The version of the credentials that the connection has presented. */
  readonly credentialsVersion: number;
  /** The user that the store has identified; undefined if it has issued no session. */
  userId: number | undefined;
  /** Taken before the hello is sent, so no session of this channel is older. */
  helloMs = 0;
  heardMs = 0;
  readonly #ports: ClientPorts;
  readonly #clusterId: string;
  readonly #events: ChannelEvents;
  readonly #socket: Socket;
  readonly #transfers = new TransferMonitor();
  #state: 'dialling' | 'greeting' | 'open' | 'closed' = 'dialling';
  #handshake: TimerId;
  /** Why the channel ended; may be set before the socket reports the close. */
  #end: ChannelEnd | undefined;

  constructor(ports: ClientPorts, address: string, clusterId: string, events: ChannelEvents, relayTo = '') {
    this.relayTo = relayTo;
    this.#ports = ports;
    this.address = address;
    this.#clusterId = clusterId;
    this.#events = events;
    this.#handshake = ports.timers.set(tuning.handshake, () => {
      this.#fail('unreachable', this.dialProblem ?? `the handshake timed out after ${tuning.handshake} ms`);
    });
    this.#socket = ports.network.dial(address, '/client', this);
    this.credentialsVersion = ports.credentials?.version ?? 0;
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  get dialProblem(): string | undefined {
    return this.#socket.dialProblem;
  }

  /** Bytes queued in the socket. */
  get bufferedBytes(): number {
    return this.#socket.bufferedBytes;
  }

  /** Counts a partial frame as activity, because on a slow network one frame can outlast every timeout. */
  checkPartialFrame(nowMs: number): void {
    if (this.#transfers.sample(this.#socket.receivedBytes ?? 0)) this.heardMs = nowMs;
  }

  /** Measures the queues of a connection that carries much data, if its network reports partial frames. */
  measure(nowMs: number): void {
    if (this.#socket.receivedBytes !== undefined && this.#transfers.beginPing(nowMs))
      this.sendBare(FrameKind.ping, Uint8Array.of(PongTag.measurement));
  }

  isCongested(roundTripMs: number): boolean {
    return this.#transfers.isCongested(this.#ports.clock.monoMs(), this.heardMs, roundTripMs);
  }

  /** Sends one sealed frame; ignored unless open. With `isLast`, it does not wait for further frames of this turn. */
  send(frame: Uint8Array, isLast = false): void {
    if (this.#state !== 'open') return;
    this.#transfers.sentBytes += frame.length;
    if (!isLast || this.#socket.trySendNow?.(frame) !== true) this.#socket.send(frame);
  }

  flush(): void {
    this.#socket.flush?.();
  }

  sendBare(kind: number, body?: Uint8Array): void {
    const out = new Writer(64);
    beginFrame(out);
    if (body !== undefined) out.raw(body);
    this.send(sealFrame(out, kind, this.#ports.hasher, true));
  }

  /** Closes gracefully; {@link ChannelEvents.onEnd} is not called. */
  close(reason: string): void {
    if (this.#state === 'closed') return;
    this.#markClosed();
    this.#socket.close(reason);
  }

  /** Terminates the connection because the store is unusable. */
  fail(kind: ChannelEnd['kind'], reason: string, refusal = ''): void {
    this.#fail(kind, reason, refusal);
  }

  onOpen(): void {
    if (this.#state !== 'dialling') return;
    this.#state = 'greeting';
    this.helloMs = this.#ports.clock.monoMs();
    this.heardMs = this.helloMs;
    const out = new Writer(128);
    beginFrame(out);
    writeHello(out, {
      role: Role.client,
      protocolMin: protocol.min,
      protocolMax: protocol.max,
      formatMin: entryFormats.min,
      formatMax: entryFormats.max,
      clusterId: this.#clusterId,
      storeId: '',
      incarnation: '',
      run: 0,
      address: '',
      lane: 0,
      meantFor: this.relayTo,
      addressBook: [],
      capabilities: ClientCapability.oneStateResults,
    });
    this.#socket.send(sealFrame(out, FrameKind.hello, this.#ports.hasher, true));
  }

  onMessage(message: Uint8Array): void {
    if (this.#state !== 'greeting' && this.#state !== 'open') return;
    this.heardMs = this.#ports.clock.monoMs();
    this.#transfers.hasMessage = true;
    try {
      const { kind, body } = openFrame(message, this.#ports.hasher, limits.peerFrameBytes);
      if (this.#state === 'open') this.#frame(kind, body);
      else this.#onHandshakeReply(kind, body);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#fail('protocol', `cannot decode a frame from the store: ${error.message}`);
    }
  }

  onClose(reason: string, refusal = ''): void {
    if (this.#state === 'closed') return;
    const kind = refusal !== '' ? 'refused' : this.#state === 'open' ? 'lost' : 'unreachable';
    this.#finish({ kind, refusal, reason });
  }

  #frame(kind: number, body: Uint8Array): void {
    if (kind === FrameKind.ping) this.sendBare(FrameKind.pong, body);
    else if (kind !== FrameKind.pong || body.length !== 1) this.#events.onFrame(kind, body);
    else if (body[0] === PongTag.measurement) this.#transfers.onPong(this.heardMs);
  }

  #onHandshakeReply(kind: number, body: Uint8Array): void {
    if (kind === FrameKind.refusal) {
      const refusal = readRefusal(body);
      const reason = refusal.message === '' ? `the store refused: ${refusal.code}` : refusal.message;
      this.#fail('refused', reason, refusal.code);
      return;
    }
    if (kind !== FrameKind.welcome)
      throw new DecodeError(`expected a welcome, got frame kind ${kind}`, { kind });
    const welcome = readClientWelcome(body);
    if (welcome.protocol < protocol.min || welcome.protocol > protocol.max) {
      const supported = `${protocol.min} to ${protocol.max}`;
      const reason = `the store uses protocol ${welcome.protocol}, this client ${supported}: upgrade the older one`;
      this.#fail('refused', reason, 'wrong-protocol');
      return;
    }
    this.#ports.timers.clear(this.#handshake);
    this.#state = 'open';
    if (welcome.session.length === SESSION_BYTES) this.userId = u32At(welcome.session, SESSION_USER_AT);
    // Stores rate-limit a connection until it presents the cluster ID.
    if (this.#clusterId === '') this.sendBare(FrameKind.ping, utf8Encode(welcome.clusterId));
    this.#events.onWelcome(welcome, this);
  }

  #fail(kind: ChannelEnd['kind'], reason: string, refusal = ''): void {
    if (this.#state === 'closed') return;
    this.#finish({ kind, refusal, reason });
    this.#socket.terminate();
  }

  #finish(end: ChannelEnd): void {
    if (this.#end !== undefined) return;
    this.#end = end;
    this.#markClosed();
    this.#events.onEnd(end, this);
  }

  #markClosed(): void {
    this.#ports.timers.clear(this.#handshake);
    this.#state = 'closed';
  }
}
