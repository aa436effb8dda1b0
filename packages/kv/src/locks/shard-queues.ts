import { binaryText, must, Reader, Writer } from '@flotilla/base';
import { lockLimits, WAITER_BYTES, waiterOf, withWaiter } from '@flotilla/wire';

/**
 * A waiter is a system item. Its ticket is the shard's revision when it arrived.
 *
 *   ID: waiter u48 · key      payload: ticket u53 · expiry time u53
 */

/** The waiter items of one shard. */
export interface WaiterItems {
  put(id: Uint8Array, payload: Uint8Array): void;
  delete(id: Uint8Array): void;
}

interface Waiter {
  readonly id: number;
  readonly queue: Queue;
  readonly ticket: number;
  expiresAt: number;
}

interface Queue {
  readonly key: Uint8Array;
  readonly name: string;
  /** By ID, in the order of their tickets. Never empty. */
  readonly waiters: Map<number, Waiter>;
  /** If true, the lock's record is stored. Replicas may differ, so this decides only who is woken. */
  isHeld: boolean;
}

/** Identifies a waiter within a group. */
export function waiterName(key: Uint8Array, id: number): string {
  return nameIn(binaryText(key), id);
}

function nameIn(queueName: string, id: number): string {
  return `${queueName} ${id}`;
}

/** The key of the lock, from the ID of a waiter's item. */
export function waiterKey(itemId: Uint8Array): Uint8Array {
  return itemId.subarray(WAITER_BYTES);
}

function firstOf({ waiters }: Queue): Waiter {
  return must(waiters.values().next().value, 'a queue has a waiter');
}

function byTicket(left: { readonly ticket: number }, right: { readonly ticket: number }): number {
  return left.ticket - right.ticket;
}

/** The waiters for the locks of one shard. The caller advances the shard's revision before a change. */
export class ShardQueues {
  /** No place expires before this time. */
  dueAt: number = Number.POSITIVE_INFINITY;
  readonly #items: WaiterItems;
  readonly #woken: Set<string>;
  readonly #queues = new Map<string, Queue>();
  #count = 0;

  /** `woken` receives the name of each waiter whose wait should end. */
  constructor(items: WaiterItems, woken: Set<string>) {
    this.#items = items;
    this.#woken = woken;
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  load(items: readonly { readonly id: Uint8Array; readonly payload: Uint8Array }[]): void {
    const stored = items.map(({ id, payload }) => {
      const from = new Reader(payload);
      return { id, ticket: from.u53(), expiresAt: from.u53() };
    });
    for (const { id, ticket, expiresAt } of stored.sort(byTicket)) {
      this.#add(waiterKey(id), waiterOf(id), ticket).expiresAt = expiresAt;
      this.dueAt = Math.min(this.dueAt, expiresAt);
    }
  }

  /** Whether nobody waits ahead of this caller. */
  isNext(key: Uint8Array, id: number): boolean {
    const queue = this.#queues.get(binaryText(key));
    return queue === undefined || firstOf(queue).id === id;
  }

  /** `due` means that the waiter is first and the lock may be free. */
  placeOf(key: Uint8Array, id: number): 'none' | 'waiting' | 'due' {
    const queue = this.#queues.get(binaryText(key));
    if (queue?.waiters.has(id) !== true) return 'none';
    return !queue.isHeld && firstOf(queue).id === id ? 'due' : 'waiting';
  }

  /** Renews a waiter's place, or gives it the last one if there is room. */
  keep(key: Uint8Array, id: number, revision: number, expiresAt: number): void {
    let waiter = this.#find(key, id);
    if (waiter !== undefined) this.#wake(waiter);
    else if (this.#count >= lockLimits.waitersPerShard) return;
    waiter ??= this.#add(key, id, revision);
    waiter.expiresAt = expiresAt;
    this.dueAt = Math.min(this.dueAt, expiresAt);
    const payload = new Writer(16);
    payload.u53(waiter.ticket);
    payload.u53(expiresAt);
    this.#items.put(withWaiter(id, key), payload.take());
  }

  leave(key: Uint8Array, id: number): void {
    const waiter = this.#find(key, id);
    if (waiter !== undefined) this.#remove(waiter);
  }

  noteHeld(key: Uint8Array): void {
    const queue = this.#queues.get(binaryText(key));
    if (queue !== undefined) queue.isHeld = true;
  }

  /** Called for every record that is removed from the shard, by whatever command. */
  noteRemoved(key: Uint8Array): void {
    const queue = this.#queues.get(binaryText(key));
    if (queue === undefined) return;
    queue.isHeld = false;
    this.#wake(firstOf(queue));
  }

  /** Removes up to `itemsMax` expired waiters, oldest first. Calls `beforeChange` if there are any, and returns their number. */
  expire(now: number, itemsMax: number, beforeChange: () => void): number {
    const expired = this.#all()
      .filter(({ expiresAt }) => expiresAt <= now)
      .sort(byTicket)
      .slice(0, itemsMax);
    if (expired.length > 0) beforeChange();
    for (const waiter of expired) this.#remove(waiter);
    this.dueAt = this.#all().reduce((due, each) => Math.min(due, each.expiresAt), Number.POSITIVE_INFINITY);
    return expired.length;
  }

  wakeAll(): void {
    for (const waiter of this.#all()) this.#wake(waiter);
  }

  #all(): Waiter[] {
    return [...this.#queues.values()].flatMap(({ waiters }) => [...waiters.values()]);
  }

  #find(key: Uint8Array, id: number): Waiter | undefined {
    return this.#queues.get(binaryText(key))?.waiters.get(id);
  }

  #add(key: Uint8Array, id: number, ticket: number): Waiter {
    const name = binaryText(key);
    const queue = this.#queues.get(name) ?? {
      key: new Uint8Array(key),
      name,
      waiters: new Map(),
      isHeld: false,
    };
    const waiter = { id, queue, ticket, expiresAt: 0 };
    queue.waiters.set(id, waiter);
    this.#queues.set(name, queue);
    this.#count++;
    return waiter;
  }

  #remove(waiter: Waiter): void {
    const { id, queue } = waiter;
    this.#items.delete(withWaiter(id, queue.key));
    queue.waiters.delete(id);
    this.#count--;
    this.#wake(waiter);
    if (queue.waiters.size === 0) this.#queues.delete(queue.name);
    else if (!queue.isHeld) this.#wake(firstOf(queue));
  }

  #wake({ queue, id }: Waiter): void {
    this.#woken.add(nameIn(queue.name, id));
  }
}
