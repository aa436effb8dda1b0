import { must, resultOf, resultsOf, type Task, utf8Encode } from '@flotilla/base';
import type { ClaimCommand } from '@flotilla/controller';
import type { Random } from '@flotilla/ports';
import {
  type AdminReply,
  type ChangeResult,
  foreignEpoch,
  initialClaim,
  isClaimMarker,
  isObjectId,
  markerOf,
  objectPrefix,
  type TierClaim,
  type TieringConfig,
} from '@flotilla/wire';
import type { TierContext } from './context.ts';
import { succeeded } from './destination.ts';
import { confirmOwnership } from './ownership.ts';
import { runTierTask, sleep, TaskFailure, type TaskResult } from './task.ts';

/** A listing is not atomic. It could miss both a marker that is being deleted and its successor. */
const MARKERS_KEPT = 8;
const CONCURRENT_DELETES = 32;
/** The first two renewals that win against this store's may have been proposed before it began. The third serves as well as its own. */
const RENEWAL_ATTEMPTS = 3;
/** The part of `uploadLifeMs` between two renewals for uploads. Each upload is thus followed by one before its deadline. */
const RENEWAL_SHARE = 1 / 2;
const CONFIG_POLL_MS = 10;
const CONFIG_WAIT_MS = 5_000;

type Waiter = (result: TaskResult<void>) => void;

/**
 * Compares the cluster's claim with the markers in the destination, and renews it. Of two histories that renew the same claim, at
 * least one finds the other's marker, because each writes before it lists. That one stops both with a conflict marker.
 */
export class Claims {
  readonly #context: TierContext;
  readonly #random: Random;
  #renewedAtMs = Number.NEGATIVE_INFINITY;
  #hasNewReferences = false;
  #retryAtMs = Number.NEGATIVE_INFINITY;
  /** The uploads that wait for the shared renewal. Undefined unless that renewal is in progress. */
  #waiters: Waiter[] | undefined;

  constructor(context: TierContext) {
    this.#context = context;
    this.#random = context.ports.random.fork('claims');
  }

  get current(): TierClaim {
    return this.#context.config().extensions?.tierClaim ?? initialClaim;
  }

  /**
   * Confirms the claim before an upload. A conflict does not prevent uploads, because its marker keeps the other
   * history from deleting them.
   */
  *beforeUpload(isFirstOfPass: boolean): Task {
    // A renewal that began before the pass does not outdate every earlier copy, so the first upload cannot share one.
    if (isFirstOfPass) return yield* this.renew();
    if (!this.#isDue) return yield* this.confirm(this.#uploadRenewalMs);
    // A separate renewal would compete for the next sequence number with the one that follows new references.
    const result = yield* resultOf<TaskResult<void>>((done) => {
      if (this.#waiters === undefined) this.#startSharedRenewal([done]);
      else this.#waiters.push(done);
    });
    if (!result.ok) throw new TaskFailure(result.problem);
  }

  /**
   * Notes that new stubs call for a renewal. A copy of the running cluster may have the last claim, but not the
   * stubs that have just been committed.
   */
  noteReferences(): void {
    this.#hasNewReferences = true;
  }

  /** Starts the renewal that follows new references. It is called periodically. */
  advance(): void {
    const mayStart = this.#waiters === undefined && this.#context.now() >= this.#retryAtMs;
    if (mayStart && this.#hasNewReferences && this.#isDue) this.#startSharedRenewal([]);
  }

  /** Looks for a conflict. Also renews the claim, unless this process has done so within `ageMsMax`. */
  *confirm(ageMsMax: number): Task {
    if (this.current.sequence === 0 || this.#context.now() - this.#renewedAtMs >= ageMsMax)
      return yield* this.renew();
    yield* confirmOwnership(this.#context);
    yield* this.#compare();
  }

  /**
   * Afterwards, either `current` has a conflict, or every earlier copy of the cluster will find one. `adoptedEpoch` is that in
   * which the caller has found all objects referenced.
   */
  *renew(adoptedEpoch?: number): Task {
    const startedAtMs = this.#context.now();
    yield* confirmOwnership(this.#context);
    let claim = yield* this.#compare();
    for (let attempt = 0; claim !== undefined && attempt < RENEWAL_ATTEMPTS; attempt++) {
      const { epoch, sequence, isAdopted } = claim;
      const adopts = epoch === adoptedEpoch || (!isAdopted && sequence === 0 && (yield* this.#isEmpty()));
      const token = (this.#random.u32() >>> 11) * 2 ** 32 + this.#random.u32();
      const hasWon = yield* this.#commit({ kind: 'tierRenewClaim', epoch, sequence, token, adopts });
      claim = yield* this.#compare();
      if (hasWon) break;
    }
    this.#renewedAtMs = startedAtMs;
  }

  #startSharedRenewal(waiters: Waiter[]): void {
    [this.#hasNewReferences, this.#waiters] = [false, waiters];
    runTierTask(this.#context, this.renew(), (result) => {
      this.#waiters = undefined;
      this.#hasNewReferences ||= !result.ok;
      if (!result.ok) this.#retryAtMs = this.#context.now() + this.#uploadRenewalMs;
      for (const done of waiters) done(result);
    });
  }

  get #isDue(): boolean {
    return this.#context.now() - this.#renewedAtMs >= this.#uploadRenewalMs;
  }

  get #uploadRenewalMs(): number {
    return RENEWAL_SHARE * this.#context.tuning.uploadLifeMs;
  }

  get #tiering(): TieringConfig {
    return must(this.#context.tiering(), 'the config of tiering');
  }

  get #prefix(): string {
    return `${this.#tiering.owner}/claims/`;
  }

  /** Returns a claim whose marker was the last in the destination, or undefined once a conflict has its marker. */
  *#compare(): Task<TierClaim | undefined> {
    for (;;) {
      const claim = this.current;
      const { epoch, sequence, conflictEpoch } = claim;
      const markers = yield* this.#listWith(markerOf(claim));
      const found = foreignEpoch(claim, markers);
      if (found === undefined) {
        yield* this.#prune(markers);
        return claim;
      }
      if (found === conflictEpoch) return undefined;
      // This store's config may be outdated, so only the controller can tell that the marker is foreign.
      if (yield* this.#commit({ kind: 'tierConflict', epoch, sequence, conflictEpoch: found }))
        this.#context.log.log('error', 'tier-destination-shared', { destination: this.#tiering.destination });
    }
  }

  /** Writes a marker, and then returns all in ascending order. */
  *#listWith(marker: string): Task<string[]> {
    const { destination } = this.#context;
    const name = this.#prefix + marker;
    yield* succeeded<void>(`write ${name}`, (done) => destination.put(name, utf8Encode(marker), done));
    const markers = [...(yield* destination.listAll(this.#prefix)).keys()].filter(isClaimMarker).sort();
    if ((markers.at(-1) ?? '') < marker)
      throw new TaskFailure(`the object store does not list ${name}, which has just been written`);
    return markers;
  }

  /** The next comparison repeats a failed deletion. */
  *#prune(markers: readonly string[]): Task {
    const { destination } = this.#context;
    const obsolete = markers.slice(0, -MARKERS_KEPT).slice(0, CONCURRENT_DELETES);
    yield* resultsOf<unknown>(
      obsolete.map((name) => (done) => destination.delete(this.#prefix + name, done)),
    );
  }

  *#isEmpty(): Task<boolean> {
    const listed = yield* this.#context.destination.listAll(objectPrefix(this.#tiering));
    return ![...listed.keys()].some(isObjectId);
  }

  /** Returns whether the command took effect, once this store has the resulting config. */
  *#commit(command: ClaimCommand): Task<boolean> {
    const context = this.#context;
    const reply = yield* resultOf<AdminReply>((done) => context.command(command, done));
    if (!reply.ok) throw new TaskFailure(`cannot record the claim on the destination: ${reply.message}`);
    const { changed, configNumber } = reply.result as ChangeResult;
    for (let waitedMs = 0; context.config().number < configNumber; waitedMs += CONFIG_POLL_MS) {
      if (waitedMs >= CONFIG_WAIT_MS)
        throw new TaskFailure(`store ${context.storeId} has not received config ${configNumber}`);
      yield* sleep(context, CONFIG_POLL_MS);
    }
    return changed;
  }
}
