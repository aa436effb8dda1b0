import { compareBytes, equalBytes } from '@flotilla/base';
import { ENTRY_FORMAT, supports } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import type { ClientFailure } from '../failure.ts';
import { KeyTurnCall, type TurnOwner } from './turn-call.ts';

/** Each costs a round trip while the others are held. Further conflicts are left to the reservation. */
const TURNS_MAX = 8;

export interface Turn {
  readonly key: Uint8Array;
  isExclusive: boolean;
  isHeld: boolean;
  /** The last request. */
  call: KeyTurnCall | undefined;
}

export type Done = (failure: ClientFailure | undefined) => void;

/**
 * The turns of one transaction. It waits for one only while it holds none on a greater key, and no lock or reservation,
 * so waits form no cycle.
 */
export class Turns {
  /** The key that last made the transaction wait or run again. */
  contendedKey: Uint8Array | undefined;
  readonly #core: ClientCore;
  readonly #owner: TurnOwner;
  readonly #beforeWait: () => void;
  /** In key order. */
  readonly #turns: Turn[] = [];
  #listeners: Done[] = [];

  constructor(core: ClientCore, owner: TurnOwner, beforeWait: () => void) {
    this.#core = core;
    this.#owner = owner;
    this.#beforeWait = beforeWait;
  }

  get all(): readonly Turn[] {
    return this.#turns;
  }

  /** Whether {@link want} would add a turn. Stores of an earlier version would not answer. */
  canAdd(key: Uint8Array): boolean {
    const format = this.#core.routes.config?.format ?? ENTRY_FORMAT;
    return supports(format, 'turns') && this.#turns.length < TURNS_MAX && this.#find(key) === undefined;
  }

  /**
   * Notes a conflict on the key. Returns false if the transaction cannot queue for it. A turn that it holds is
   * requested again, because it may have expired.
   */
  want(key: Uint8Array, isExclusive: boolean): boolean {
    this.contendedKey = key;
    const turn = this.canAdd(key) ? this.#add(key, isExclusive) : this.#find(key);
    if (turn === undefined) return false;
    turn.isExclusive ||= isExclusive;
    turn.isHeld = false;
    if (isExclusive) this.#core.hotKeys.add(key);
    return true;
  }

  /** Adds those of the keys that are hot. Returns whether the transaction must {@link acquire} before it uses them. */
  wantHot(keys: readonly Uint8Array[]): boolean {
    for (const key of this.#core.hotKeys.filter(keys)) if (this.canAdd(key)) this.#add(key, true);
    return this.#turns.some(({ isHeld }) => !isHeld);
  }

  /** Calls `done`, possibly synchronously, when all turns are held. */
  acquire(done: Done): void {
    if (this.#listeners.push(done) === 1) this.#next();
  }

  /** Ends all turns, and fails a wait with `reason`. The stores have already ended those for which `hasEnded` is true. */
  release(reason: ClientFailure, hasEnded?: (turn: Turn) => boolean): void {
    for (const turn of this.#turns.splice(0)) if (hasEnded?.(turn) !== true) turn.call?.release();
    this.#notify(reason);
  }

  #find(key: Uint8Array): Turn | undefined {
    return this.#turns.find((turn) => equalBytes(turn.key, key));
  }

  #add(key: Uint8Array, isExclusive: boolean): Turn {
    const turn = { key, isExclusive, isHeld: false, call: undefined };
    this.#turns.push(turn);
    this.#turns.sort((left, right) => compareBytes(left.key, right.key));
    return turn;
  }

  #next(): void {
    const at = this.#turns.findIndex(({ isHeld }) => !isHeld);
    const turn = this.#turns[at];
    if (turn === undefined) {
      this.#notify(undefined);
      return;
    }
    for (const greater of this.#turns.slice(at + 1)) {
      greater.call?.release();
      greater.isHeld = false;
    }
    this.#beforeWait();
    this.contendedKey = turn.key;
    const earlier = turn.call;
    turn.call = new KeyTurnCall(this.#core, this.#owner, turn.key, turn.isExclusive, (reason) => {
      turn.isHeld = true;
      if (reason === undefined) this.#next();
      else this.release(reason);
    });
    if (earlier !== undefined) turn.call.replace(earlier);
    turn.call.start();
  }

  #notify(reason: ClientFailure | undefined): void {
    const listeners = this.#listeners;
    this.#listeners = [];
    for (const done of listeners) done(reason);
  }
}
