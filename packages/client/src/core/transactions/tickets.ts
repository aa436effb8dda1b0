import { compareBytes, equalBytes } from '@flotilla/base';
import type { ClientCore } from '../client-core.ts';
import type { ClientFailure } from '../failure.ts';
import { KeyQueueCall, type TicketOwner } from './key-queue-call.ts';

/** Each costs a round trip while the others are held. Further conflicts are left to the reservation. */
const TICKETS_MAX = 8;

export interface Ticket {
  readonly key: Uint8Array;
  isExclusive: boolean;
  isHeld: boolean;
  /** The last request. */
  call: KeyQueueCall | undefined;
}

export type Done = (failure: ClientFailure | undefined) => void;

/**
 * The tickets of one transaction. It waits for one only while it holds none on a greater key, and no lock or reservation,
 * so waits form no cycle.
 */
export class Tickets {
  /** The key that last made the transaction wait or run again. */
  contendedKey: Uint8Array | undefined;
  readonly #core: ClientCore;
  readonly #owner: TicketOwner;
  readonly #beforeWait: () => void;
  /** In key order. */
  readonly #tickets: Ticket[] = [];
  #listeners: Done[] = [];

  constructor(core: ClientCore, owner: TicketOwner, beforeWait: () => void) {
    this.#core = core;
    this.#owner = owner;
    this.#beforeWait = beforeWait;
  }

  get all(): readonly Ticket[] {
    return this.#tickets;
  }

  /** Whether {@link want} would add a ticket. */
  canAdd(key: Uint8Array): boolean {
    return this.#tickets.length < TICKETS_MAX && this.#find(key) === undefined;
  }

  /**
   * Notes a conflict on the key. Returns false if the transaction cannot queue for it. A ticket that it holds is
   * requested again, because it may have expired.
   */
  want(key: Uint8Array, isExclusive: boolean): boolean {
    this.contendedKey = key;
    const ticket = this.canAdd(key) ? this.#add(key, isExclusive) : this.#find(key);
    if (ticket === undefined) return false;
    ticket.isExclusive ||= isExclusive;
    ticket.isHeld = false;
    if (isExclusive) this.#core.hotKeys.add(key);
    return true;
  }

  /** Adds those of the keys that are hot. Returns whether the transaction must {@link acquire} before it uses them. */
  wantHot(keys: readonly Uint8Array[]): boolean {
    for (const key of this.#core.hotKeys.filter(keys)) if (this.canAdd(key)) this.#add(key, true);
    return this.#tickets.some(({ isHeld }) => !isHeld);
  }

  /** Calls `done`, possibly synchronously, when all tickets are held. */
  acquire(done: Done): void {
    if (this.#listeners.push(done) === 1) this.#next();
  }

  /** Ends all tickets, and fails a wait with `reason`. The stores have already ended those for which `hasEnded` is true. */
  release(reason: ClientFailure, hasEnded?: (ticket: Ticket) => boolean): void {
    for (const ticket of this.#tickets.splice(0)) if (hasEnded?.(ticket) !== true) ticket.call?.release();
    this.#notify(reason);
  }

  #find(key: Uint8Array): Ticket | undefined {
    return this.#tickets.find((ticket) => equalBytes(ticket.key, key));
  }

  #add(key: Uint8Array, isExclusive: boolean): Ticket {
    const ticket = { key, isExclusive, isHeld: false, call: undefined };
    this.#tickets.push(ticket);
    this.#tickets.sort((left, right) => compareBytes(left.key, right.key));
    return ticket;
  }

  #next(): void {
    const at = this.#tickets.findIndex(({ isHeld }) => !isHeld);
    const ticket = this.#tickets[at];
    if (ticket === undefined) {
      this.#notify(undefined);
      return;
    }
    for (const greater of this.#tickets.slice(at + 1)) {
      greater.call?.release();
      greater.isHeld = false;
    }
    this.#beforeWait();
    this.contendedKey = ticket.key;
    const earlier = ticket.call;
    ticket.call = new KeyQueueCall(this.#core, this.#owner, ticket.key, ticket.isExclusive, (reason) => {
      ticket.isHeld = true;
      if (reason === undefined) this.#next();
      else this.release(reason);
    });
    if (earlier !== undefined) ticket.call.replace(earlier);
    ticket.call.start();
  }

  #notify(reason: ClientFailure | undefined): void {
    const listeners = this.#listeners;
    this.#listeners = [];
    for (const done of listeners) done(reason);
  }
}
