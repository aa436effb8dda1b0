import type { StoreId } from '@flotilla/base';
import type { TimerId } from '@flotilla/ports';
import type { ClientWelcome } from '@flotilla/wire';
import { isRevocation } from '@flotilla/wire/internal/denials';
import { type ClientPorts, tuning } from '../options.ts';
import { FAILURES_MAX, fullJitterMs } from '../retry/backoff.ts';
import { Channel, type ChannelEnd, type ChannelEvents } from './channel.ts';
import type { StandbyOwner } from './standby.ts';

const credentialRefusals: readonly string[] = ['unauthenticated', 'forbidden', 'too-many-attempts'];

interface Client {
  readonly ports: ClientPorts;
  readonly clusterId: string;
  /** Resumes the batches that were held back. */
  onReplies(): void;
}

interface ReauthenticatingLink extends StandbyOwner {
  readonly inFlight: number;
}

/**
 * Replaces one connection of a link by a connection with the application's current credentials. A store identifies a
 * client only in the handshake. The old connection stays until the store has accepted the new one, so invalid
 * credentials neither interrupt permitted calls nor turn denials into timeouts.
 */
export class Reauthentication implements ChannelEvents {
  /** The new connection is open, and waits for the replies on the old one. No further batch may be sent. */
  isSwitching = false;
  readonly #ports: ClientPorts;
  readonly #link: ReauthenticatingLink;
  readonly #old: Channel;
  readonly #client: Client;
  #successor: Channel | undefined;
  #timer: TimerId | undefined;
  #isRunning = false;
  #failures = 0;
  #askedAtMs: number;
  /** The credentials with which the last replacement failed, and when they may be tried again. */
  #failed: { readonly version: number; readonly untilMs: number } | undefined;

  constructor(client: Client, link: ReauthenticatingLink, old: Channel) {
    this.#client = client;
    this.#ports = client.ports;
    this.#link = link;
    this.#old = old;
    this.#askedAtMs = old.heardMs;
  }

  /** Looks for newer credentials after a denial. Returns whether the connection is being replaced. */
  onDenial(why: string): boolean {
    if (this.#isRunning) return true;
    // The denials of one frame share this time, so a batch asks once.
    const { heardMs } = this.#old;
    if (heardMs - this.#askedAtMs <= (isRevocation(why) ? 0 : tuning.credentialsCheck)) return false;
    this.#askedAtMs = heardMs;
    this.#ports.credentials?.refresh();
    this.#start();
    return this.#isRunning;
  }

  /** Links share their sessions, and a session belongs to one user, so all links follow the first that changes its user. */
  onOtherWelcome({ userId, credentialsVersion }: Channel): void {
    if (userId !== this.#old.userId && credentialsVersion > this.#old.credentialsVersion) this.#start();
  }

  stop(): void {
    if (this.#timer !== undefined) this.#ports.timers.clear(this.#timer);
    this.#successor?.close('no longer needed');
    this.#successor = undefined;
    this.#isRunning = false;
    this.isSwitching = false;
  }

  onWelcome(welcome: ClientWelcome, channel: Channel): void {
    if (welcome.storeId !== this.#link.storeId) {
      channel.fail('refused', `store ${welcome.storeId} answered instead`, 'wrong-store');
      return;
    }
    this.isSwitching = true;
    this.#switchWhenIdle(channel, welcome, channel.heardMs + tuning.switchWait);
  }

  onFrame(kind: number, body: Uint8Array): void {
    this.#link.onFrame(kind, body);
  }

  onEnd(end: ChannelEnd, channel: Channel): void {
    if (channel !== this.#successor) {
      this.#link.onEnd(end, channel);
      return;
    }
    const { clock, timers, random } = this.#ports;
    this.stop();
    this.#client.onReplies();
    this.#ports.observe?.({ event: 'disconnected', address: channel.address, reason: end.reason });
    if (credentialRefusals.includes(end.refusal) || ++this.#failures === FAILURES_MAX) {
      this.#failed = {
        version: channel.credentialsVersion,
        untilMs: clock.monoMs() + tuning.credentialsCheck,
      };
      return;
    }
    this.#isRunning = true;
    // Naming the store finds it through a load balancer too.
    this.#timer = timers.set(fullJitterMs(random, this.#failures), () => this.#dial(this.#link.storeId));
  }

  #start(): void {
    const version = this.#ports.credentials?.version ?? 0;
    if (this.#isRunning || version === this.#old.credentialsVersion) return;
    if (version === this.#failed?.version && this.#ports.clock.monoMs() < this.#failed.untilMs) return;
    this.#isRunning = true;
    this.#failures = 0;
    this.#dial(this.#old.relayTo);
  }

  #dial(relayTo: StoreId | undefined): void {
    this.#successor = new Channel(this.#ports, this.#old.address, this.#client.clusterId, this, relayTo);
  }

  /** Another user could not ask for the outcome of a write whose reply was lost with the old connection. */
  #switchWhenIdle(channel: Channel, welcome: ClientWelcome, latestMs: number): void {
    const { clock, timers } = this.#ports;
    if (this.#link.inFlight > 0 && clock.monoMs() < latestMs) {
      this.#timer = timers.set(tuning.deniedRetry, () => this.#switchWhenIdle(channel, welcome, latestMs));
      return;
    }
    this.#successor = undefined;
    this.#link.adopt(channel, welcome);
  }
}
