import type { StoreId } from '@flotilla/base';
import type { Failpoints } from '@flotilla/ports';
import type { AddressEntry } from '@flotilla/wire';
import { Backoff } from '../backoff.ts';
import type { Link } from '../link.ts';
import type { PeerMeshOptions } from '../options.ts';
import type { PeerMeshTuning } from '../tuning.ts';
import { AddressBook } from './address-book.ts';
import { ChangeNotifier } from './change-notifier.ts';
import { Discovery, type SeedResponse } from './discovery.ts';

/** What the directory needs from the peer mesh. */
export interface DirectoryOwner {
  readonly failpoints: Failpoints;
  readonly isRunning: () => boolean;
  readonly clusterId: () => string;
  /** The cluster ID that a peer reported, or undefined if it is not connected. */
  readonly clusterOf: (storeId: StoreId) => string | undefined;
  readonly hasLinks: (storeId: StoreId) => boolean;
  readonly dialSeed: (address: string) => Link;
  /** Called for wanted stores only. */
  readonly addressChanged: (storeId: StoreId) => void;
}

/** Knows which stores are wanted as peers and where they are. Asks the seeds for missing addresses. */
export class PeerDirectory {
  readonly book: AddressBook;
  readonly notifier: ChangeNotifier;
  readonly discovery: Discovery;
  readonly #options: PeerMeshOptions;
  readonly #mesh: DirectoryOwner;
  readonly #storeId: StoreId;
  readonly #seedsDeadlineMs: number;
  #wanted: ReadonlySet<StoreId> = new Set();
  /** Whether the wanted stores are the complete cluster membership. */
  #wantsAll = false;

  constructor(options: PeerMeshOptions, tuning: PeerMeshTuning, mesh: DirectoryOwner) {
    this.#options = options;
    this.#mesh = mesh;
    this.#storeId = options.identity.storeId;
    this.#seedsDeadlineMs = options.clock.monoMs() + tuning.seedsWaitMs;
    this.book = new AddressBook(options.identity, options.address, options.addressBook ?? [], options.clock);
    this.notifier = new ChangeNotifier(this.book, options.timers, options.onAddressBook);
    this.discovery = new Discovery({
      seeds: options.seeds ?? [],
      timers: options.timers,
      makeBackoff: () => new Backoff(tuning.backoffMinMs, tuning.backoffMaxMs, options.random),
      pollBackoff: new Backoff(tuning.seedsRestMinMs, tuning.seedsRestMaxMs, options.random),
      isNeeded: () => this.#needsDiscovery(),
      dial: mesh.dialSeed,
    });
  }

  get wanted(): ReadonlySet<StoreId> {
    return this.#wanted;
  }

  /** Replaces the wanted stores, and returns those that are no longer wanted. */
  want(storeIds: readonly StoreId[], all: boolean): readonly StoreId[] {
    const before = this.#wanted;
    this.#wanted = new Set(storeIds.filter((storeId) => storeId !== this.#storeId));
    this.#wantsAll = all;
    return [...before.difference(this.#wanted)];
  }

  addressOf(storeId: StoreId): string | undefined {
    return this.book.get(storeId)?.address;
  }

  knownStores(): readonly StoreId[] {
    return this.book.entries().flatMap(({ storeId }) => (storeId === this.#storeId ? [] : [storeId]));
  }

  expectsCluster(): boolean {
    const answers = this.#seedResponses();
    // At the first start of a cluster some seeds are not up yet, and some never will be.
    const isEarly = this.#options.clock.monoMs() < this.#seedsDeadlineMs;
    const mayGetAnswer = this.#options.awaitsDials === true || answers.includes('none');
    return answers.includes('taken') || answers.includes('unidentified') || (isEarly && mayGetAnswer);
  }

  tick(): void {
    if (this.book.keep((storeId) => this.#isTracked(storeId))) this.notifier.changed();
    this.discovery.advance();
    const isAnyPeerDown = [...this.#wanted].some((storeId) => !this.#isUp(storeId));
    this.discovery.poll(this.#options.clock.monoMs(), isAnyPeerDown);
  }

  stop(): void {
    this.notifier.stop();
    this.discovery.stop();
  }

  /**
   * Adds received addresses to the book. It always accepts the entry for the source store, which comes from that
   * store or from a config. Ignores second-hand entries for untracked stores, because gossip would otherwise keep
   * restoring removed stores.
   */
  merge(entries: readonly AddressEntry[], source: StoreId): void {
    const relevant = entries.filter(({ storeId }) => storeId === source || this.#isTracked(storeId));
    const changed = this.book.merge(relevant);
    if (changed.length === 0) return;
    this.notifier.changed();
    for (const storeId of changed) if (this.#wanted.has(storeId)) this.#mesh.addressChanged(storeId);
  }

  #isUp(storeId: StoreId): boolean {
    return this.#mesh.clusterOf(storeId) !== undefined;
  }

  /**
   * Omits seeds at whose address an uninitialized peer is already linked, which saves waiting for another
   * backoff.
   */
  #seedResponses(): readonly SeedResponse[] {
    const blank = this.knownStores().filter((storeId) => this.#mesh.clusterOf(storeId) === '');
    return this.discovery.responsesExcept(blank.map((storeId) => this.addressOf(storeId)));
  }

  /**
   * Whether discovery is needed: this store knows no peer, lacks a peer's address, or reaches no peer. An
   * uninitialized store also needs it while any seed may lead to a cluster.
   */
  #needsDiscovery(): boolean {
    if (!this.#mesh.isRunning()) return false;
    if (this.book.size === 1 || this.#mesh.failpoints.take('seeds-asked')) return true;
    if (this.#mesh.clusterId() === '' && this.#seedResponses().some((answer) => answer !== 'blank'))
      return true;
    let reached = this.#wanted.size === 0;
    for (const storeId of this.#wanted) {
      if (this.addressOf(storeId) === undefined) return true;
      reached ||= this.#isUp(storeId);
    }
    return !reached;
  }

  /** Returns whether the address book should keep an entry for the store. */
  #isTracked(storeId: StoreId): boolean {
    if (!this.#wantsAll || this.#wanted.has(storeId) || storeId === this.#storeId) return true;
    return this.#mesh.hasLinks(storeId);
  }
}
