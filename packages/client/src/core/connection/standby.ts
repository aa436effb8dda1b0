import type { StoreId } from '@flotilla/base';
import type { ClientWelcome } from '@flotilla/wire';
import type { ClientPorts } from '../options.ts';
import { fullJitterMs } from '../retry/backoff.ts';
import { Channel, type ChannelEnd, type ChannelEvents } from './channel.ts';

/** The link for which a standby connection is opened. It receives the channel's events after the welcome. */
export interface StandbyOwner extends Omit<ChannelEvents, 'onWelcome'> {
  readonly storeId: StoreId | undefined;
  adopt(channel: Channel, welcome: ClientWelcome): void;
}

/**
 * A second connection attempt of a link: through another store while the direct address fails, and to the
 * direct address while the link is relayed. No call waits for it, so it does not delay a failover.
 */
export class Standby implements ChannelEvents {
  /** Attempts that failed in a row. */
  failures = 0;
  /** Why the last attempt failed; empty after a success. */
  problem = '';
  readonly #ports: ClientPorts;
  readonly #owner: StandbyOwner;
  readonly #onFailure: (address: string, end: ChannelEnd) => void;
  #channel: Channel | undefined;
  #retryAtMs = 0;

  constructor(
    ports: ClientPorts,
    owner: StandbyOwner,
    onFailure: (address: string, end: ChannelEnd) => void,
  ) {
    this.#ports = ports;
    this.#owner = owner;
    this.#onFailure = onFailure;
  }

  isReady(nowMs: number): boolean {
    return this.#channel === undefined && nowMs >= this.#retryAtMs;
  }

  dial(address: string, clusterId: string, relayTo: string): void {
    this.#channel = new Channel(this.#ports, address, clusterId, this, relayTo);
  }

  /** Cancels an attempt in progress and forgets the failures. */
  reset(): void {
    this.#channel?.close('no longer needed');
    this.#channel = undefined;
    this.#retryAtMs = 0;
    this.failures = 0;
    this.problem = '';
  }

  onWelcome(welcome: ClientWelcome, channel: Channel): void {
    if (welcome.storeId !== this.#owner.storeId) {
      channel.fail('refused', `store ${welcome.storeId} answered instead`, 'wrong-store');
      return;
    }
    this.#channel = undefined;
    this.#owner.adopt(channel, welcome);
  }

  onFrame(kind: number, body: Uint8Array): void {
    this.#owner.onFrame(kind, body);
  }

  onEnd(end: ChannelEnd, channel: Channel): void {
    if (channel !== this.#channel) {
      this.#owner.onEnd(end, channel);
      return;
    }
    this.#channel = undefined;
    this.problem = `through ${channel.address}: ${end.reason}`;
    this.#retryAtMs = this.#ports.clock.monoMs() + fullJitterMs(this.#ports.random, this.failures++);
    this.#onFailure(channel.address, end);
  }
}
