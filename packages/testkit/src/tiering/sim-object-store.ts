import type { Prng, VirtualTime } from '@flotilla/base';
import type { ObjectResult, ObjectStore } from '@flotilla/ports';
import { MemoryObjectStore } from '@flotilla/ports/testing';
import type { EventLog } from '../world/event-log.ts';

export const objectFaultKinds = [
  'objects-slow',
  'objects-down',
  'objects-lost-reply',
  'objects-late-write',
  'objects-corrupt',
] as const;
type ObjectFaultKind = (typeof objectFaultKinds)[number];

/** The probability of each fault per request. */
export type ObjectFaults = Readonly<Partial<Record<ObjectFaultKind, number>>>;

const LATENCY_MS_MAX = 3;
const SLOW_MS_MAX = 2_000;
const OUTAGE_MS_MAX = 4_000;
/** How long an adapter takes to give up. */
const TIMEOUT_MS_MAX = 300;
const LATE_MS_MAX = 6_000;
/** The bits differ, because no store can detect a corrupt upload if a corrupt read restores the original bytes. */
const FLIPPED_BIT = { upload: 1, read: 2 } as const;
const EVERY_STORE = '';
const UNAVAILABLE = { ok: false, kind: 'unavailable', message: 'the object store did not answer' } as const;

type Done<T> = (result: ObjectResult<T>) => void;

/** Returns the ID of an object that holds values. Markers and probes have none. */
function idOf(name: string): string | undefined {
  return /\/values\/([0-9a-f]{32})$/.exec(name)?.[1];
}

/** The object store that all simulated stores share, with its faults. */
export class SimObjectStore {
  faults: ObjectFaults = {};
  answersListings = true;
  /** The faults that took effect, by kind. */
  readonly struck: Map<string, number> = new Map();
  /** Every object of values that was ever stored, by ID. */
  readonly uploads: Map<string, Uint8Array> = new Map();
  /** The IDs of those that exist. */
  readonly present: Set<string> = new Set();
  /** Called when the deletion of an object of values has taken effect. */
  onDeleted: (object: string, by: string) => void = () => {};
  readonly #inner: MemoryObjectStore;
  readonly #time: VirtualTime;
  readonly #random: Prng;
  readonly #events: EventLog;
  /** The end of the last outage, by store. */
  readonly #downUntilMs = new Map<string, number>();
  readonly #written = new Set<string>();
  /** A store receives each object corrupt at most once, so no client may be told that a value is lost. */
  readonly #corrupted = new Set<string>();

  constructor(time: VirtualTime, random: Prng, events: EventLog) {
    this.#time = time;
    this.#random = random;
    this.#events = events;
    this.#inner = new MemoryObjectStore(time);
    this.#inner.delayMs = 0;
    this.#inner.pageSize = random.chance(0.5) ? 1_000 : 16;
  }

  /** Ends all faults. A late write may still take effect. */
  heal(): void {
    this.faults = {};
    this.#downUntilMs.clear();
  }

  /** The view of one store. */
  of(store: string): ObjectStore {
    return {
      put: (name, bytes, done) => this.#put(store, name, Uint8Array.from(bytes), done),
      read: (name, offset, length, done) => this.#read(store, name, offset, length, done),
      delete: (name, done) => this.#send(store, true, done, (reply) => this.#delete(store, name, reply)),
      list: (prefix, after, done) => {
        if (this.answersListings)
          this.#send(store, false, done, (reply) => this.#inner.list(prefix, after, reply));
      },
    };
  }

  #put(store: string, name: string, bytes: Uint8Array, done: Done<void>): void {
    const object = idOf(name);
    const isFirst = !this.#written.has(name);
    this.#written.add(name);
    this.#send(store, true, done, (reply) => {
      if (object !== undefined) {
        // A late write must not damage an object that its retry has stored and verified.
        const mayCorrupt = isFirst && !this.uploads.has(object);
        if (mayCorrupt && this.#strikes('objects-corrupt', `the upload of ${object}`))
          this.#flipBit(bytes, FLIPPED_BIT.upload);
        this.uploads.set(object, bytes);
        this.present.add(object);
        this.#events.tell(() => `${store} uploaded object ${object}`);
      }
      this.#inner.put(name, bytes, reply);
    });
  }

  #read(store: string, name: string, offset: number, length: number, done: Done<Uint8Array>): void {
    const pair = `${name} at ${store}`;
    this.#send(store, false, done, (reply) =>
      this.#inner.read(name, offset, length, (result) => {
        if (result.ok && !this.#corrupted.has(pair) && this.#strikes('objects-corrupt', pair)) {
          this.#corrupted.add(pair);
          this.#flipBit(result.value, FLIPPED_BIT.read);
        }
        reply(result);
      }),
    );
  }

  #delete(store: string, name: string, reply: Done<void>): void {
    this.#inner.delete(name, reply);
    const object = idOf(name);
    if (object === undefined || !this.present.delete(object)) return;
    this.#events.tell(() => `${store} deleted object ${object}`);
    this.onDeleted(object, store);
  }

  #send<T>(store: string, isWrite: boolean, done: Done<T>, execute: (reply: Done<T>) => void): void {
    const [time, random] = [this.#time, this.#random];
    const fail = (): void => void time.set(this.#upTo(TIMEOUT_MS_MAX), () => done(UNAVAILABLE));
    const latencyMs = (): number =>
      random.unit() * LATENCY_MS_MAX + (this.#strikes('objects-slow', store) ? this.#upTo(SLOW_MS_MAX) : 0);
    if (this.#isDown(store)) {
      fail();
    } else if (isWrite && this.#strikes('objects-late-write', store)) {
      fail();
      time.set(this.#upTo(LATE_MS_MAX), () => execute(() => {}));
    } else if (this.#strikes('objects-lost-reply', store)) {
      time.set(latencyMs(), () => execute(fail));
    } else {
      time.set(latencyMs(), () => execute((result) => time.set(latencyMs(), () => done(result))));
    }
  }

  /**
   * Whether the object store is unavailable to a store. Half of the outages affect only the store whose request
   * starts them.
   */
  #isDown(store: string): boolean {
    const nowMs = this.#time.monoMs();
    if ([store, EVERY_STORE].some((each) => nowMs < (this.#downUntilMs.get(each) ?? 0))) return true;
    if (!this.#strikes('objects-down', store)) return false;
    this.#downUntilMs.set(this.#random.chance(0.5) ? store : EVERY_STORE, nowMs + this.#upTo(OUTAGE_MS_MAX));
    return true;
  }

  #strikes(kind: ObjectFaultKind, target: string): boolean {
    if (!this.#random.chance(this.faults[kind] ?? 0)) return false;
    this.struck.set(kind, (this.struck.get(kind) ?? 0) + 1);
    this.#events.tell(() => `fault: ${kind}: ${target}`);
    return true;
  }

  /** Draws a delay of up to `ms` that is mostly short. */
  #upTo(ms: number): number {
    return this.#random.unit() ** 2 * ms;
  }

  /** Flips a low bit of a byte, so that ASCII text stays ASCII. */
  #flipBit(bytes: Uint8Array, mask: number): void {
    const at = this.#random.below(Math.max(1, bytes.length));
    bytes[at] = (bytes[at] as number) ^ mask;
  }
}
