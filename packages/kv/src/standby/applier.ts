import { DecodeError, EMPTY_BYTES } from '@flotilla/base';
import { ItemKind, RestorePhase, readJournalChanges } from '@flotilla/wire';
import {
  type StandbyMarker,
  type StandbyRequest,
  type StandbyRole,
  type StandbyState,
  StandbyStep,
} from '@flotilla/wire/internal/standby';
import { supports } from '@flotilla/wire/internal/versions';
import { itemRevision } from '../items/item-codec.ts';
import { kindPrefixEnd } from '../records/keys.ts';
import { readMarker, writeMarker } from '../restore/marker.ts';
import { AGAIN, COPY_OPEN, OUT_OF_ORDER, type Wait } from '../restore/waits.ts';
import type { Shard } from '../shards/shard.ts';
import { SystemItemType } from '../system/system-format.ts';
import { systemItemKey } from '../system/system-items.ts';
import type { TransactionTable } from '../transactions/transaction-table.ts';
import { applyChange, type ChangeTarget, checkChange } from './changes.ts';
import { type EmptyingTarget, emptyShard, newestSessionTime } from './empty-shard.ts';
import { standbyItems, writeStandbyMarker } from './marker.ts';

type Step<S extends keyof typeof StandbyStep> = Extract<StandbyRequest, { step: (typeof StandbyStep)[S] }>;

export interface StandbyApplierOptions extends ChangeTarget, EmptyingTarget {
  readonly transactions: TransactionTable;
  readonly timeOf: (shard: Shard) => number;
}

/** Stands for an absent marker. */
const UNCLAIMED: StandbyMarker = {
  role: 'primary',
  claim: 0,
  sourceClusterId: '',
  replays: 0,
  offset: 0,
  contactAt: 0,
  completedAt: 0,
  point: undefined,
  begun: undefined,
  promotion: undefined,
  newestTime: 0,
  heartbeatMs: 0,
  problem: undefined,
};

/** Applies the steps of a standby or a demotion to a serving shard (docs/internals/standby.md). */
export class StandbyApplier {
  /** The changes that the last step replayed. */
  replayed = 0;
  readonly #options: StandbyApplierOptions;

  constructor(options: StandbyApplierOptions) {
    this.#options = options;
  }

  /** Throws `DecodeError` for invalid input, before it changes anything. */
  apply(shard: Shard, request: StandbyRequest): Wait | undefined {
    this.replayed = 0;
    const marker = shard.standby ?? UNCLAIMED;
    if (request.step === StandbyStep.inspect) return undefined;
    if (request.step === StandbyStep.claim) return this.#claim(shard, request, marker);
    if (request.step === StandbyStep.reset) return this.#reset(shard, request, marker);
    if (request.claim !== marker.claim) return undefined;
    if (request.step === StandbyStep.open) return this.#open(shard, request, marker);
    if (!isReplaying(marker.role)) return undefined;
    if ('ifPoint' in request && request.ifPoint !== (marker.point?.id ?? '')) return undefined;
    switch (request.step) {
      case StandbyStep.report: {
        const { newestTime, heartbeatMs, problem } = request;
        return this.#update(shard, { newestTime, heartbeatMs, problem });
      }
      case StandbyStep.begin:
        return marker.begun === undefined ? this.#update(shard, { begun: request.point }) : undefined;
      case StandbyStep.replay:
        return this.#replay(shard, request, marker);
      case StandbyStep.complete:
        return this.#complete(shard, request, marker);
      case StandbyStep.promote:
        if (marker.role !== 'promoting' || marker.point === undefined || marker.begun !== undefined)
          return undefined;
        return this.#update(shard, { role: 'opening', promotion: request.promotion });
    }
  }

  stateOf(shard: Shard, { step }: StandbyRequest): StandbyState {
    const read = (id: Uint8Array): Uint8Array | undefined => {
      if (step !== StandbyStep.inspect || shard.number !== 0) return undefined;
      const payload = this.#options.items.get(shard, SystemItemType.standby, id);
      return payload && new Uint8Array(payload);
    };
    return {
      marker: shard.standby,
      recordDigest: shard.records.value(),
      position: shard.journal?.position ?? 0,
      header: read(standbyItems.header),
      auth: read(standbyItems.auth),
      ...(supports(this.#options.format(), 'resync') && {
        transactionRevision: shard.standby?.role === 'demoted' ? this.#transactionRevision(shard) : 0,
        ...(shard.standby?.resync && { resync: shard.standby.resync }),
      }),
    };
  }

  #transactionRevision(shard: Shard): number {
    let highest = 0;
    for (const type of [SystemItemType.intent, SystemItemType.decision]) {
      const head = systemItemKey(shard, type, EMPTY_BYTES);
      this.#options.store.scan(head, kindPrefixEnd(head), (_, stored) => {
        highest = Math.max(highest, itemRevision(ItemKind.system, stored));
        return true;
      });
    }
    return highest;
  }

  #claim(
    shard: Shard,
    { claim, ifClaim, role, sourceClusterId }: Step<'claim'>,
    marker: StandbyMarker,
  ): undefined {
    if (ifClaim !== marker.claim || claim <= marker.claim || !this.#mayBecome(shard, marker.role, role))
      return;
    this.#update(shard, { claim, role, sourceClusterId: marker.sourceClusterId || sourceClusterId });
    if (marker.role === 'demoted' && role === 'primary') this.#options.transactions.load(shard);
  }

  #reset(shard: Shard, request: Step<'reset'>, marker: StandbyMarker): Wait | undefined {
    const { claim, ifClaim, sourceClusterId, resync } = request;
    const options = this.#options;
    if (resync.id <= (marker.resync?.id ?? 0))
      return this.#claim(shard, { ...request, step: StandbyStep.claim, role: 'following' }, marker);
    const isClosed = marker.role === 'demoted' || this.#mayBecome(shard, marker.role, 'following');
    if (!isClosed || marker.claim !== ifClaim || claim <= ifClaim) return undefined;
    if (shard.openExport !== undefined || shard.split !== undefined) return COPY_OPEN;
    // A generation is never reused.
    if (shard.generation === options.entryIndex()) return AGAIN;
    const sessionCutoff = Math.max(options.timeOf(shard), newestSessionTime(options, shard)) + 1;
    emptyShard(options, shard);
    const loading = { phase: RestorePhase.loading, backupId: resync.pointId, lastKey: EMPTY_BYTES };
    writeMarker(options.items, shard, loading);
    return this.#update(shard, {
      role: 'following',
      claim,
      sourceClusterId,
      resync: { ...resync, sessionCutoff },
    });
  }

  #mayBecome(shard: Shard, from: StandbyRole, to: StandbyRole): boolean {
    if (shard.restoring === undefined) return to === 'primary' || to === 'demoted';
    // A sealed shard of an ordinary restore may have installed intents.
    if (from === 'primary') return to === 'following' && this.#isLoading(shard);
    return isReplaying(from) && isReplaying(to);
  }

  #replay(shard: Shard, request: Step<'replay'>, { replays, offset }: StandbyMarker): Wait | undefined {
    if (request.replays !== replays || (replays === 0 && this.#isLoading(shard))) return undefined;
    if (request.offset > offset) return OUT_OF_ORDER;
    const { changes, rest } = readJournalChanges(request.changes);
    if (rest.length > 0) throw new DecodeError('the last change is incomplete');
    const fresh = changes.slice(offset - request.offset);
    // A move finds changes by their revision, so it would miss records with old versions.
    if (fresh.length > 0 && shard.openExport !== undefined) return COPY_OPEN;
    for (const change of fresh) checkChange(this.#options, shard, change);
    for (const change of fresh) applyChange(this.#options, shard, change);
    this.replayed = fresh.length;
    const isComplete = request.digest !== undefined && shard.records.equals(request.digest);
    return this.#update(
      shard,
      isComplete ? { replays: replays + 1, offset: 0 } : { offset: offset + fresh.length },
    );
  }

  #complete(shard: Shard, { point, header, auth }: Step<'complete'>, marker: StandbyMarker): undefined {
    if (!isAt(marker, point.replays) || (marker.begun ?? point).id !== point.id) return;
    const { items, timeOf } = this.#options;
    shard.advanceRevision();
    items.put(shard, SystemItemType.standby, standbyItems.header, header);
    if (auth !== undefined) {
      shard.advanceRevision();
      items.put(shard, SystemItemType.standby, standbyItems.auth, auth);
    }
    const newestTime = Math.max(marker.newestTime, point.time);
    this.#update(shard, {
      point,
      begun: undefined,
      problem: undefined,
      newestTime,
      completedAt: timeOf(shard),
    });
  }

  #open(shard: Shard, { point, revisionFloor, timeFloor }: Step<'open'>, marker: StandbyMarker): undefined {
    if (marker.role !== (shard.number === 0 ? 'opening' : 'promoting') || !isAt(marker, point.replays))
      return;
    const { items, transactions } = this.#options;
    shard.revision = Math.max(shard.revision, revisionFloor);
    shard.timeFloor = Math.max(shard.timeFloor, timeFloor);
    for (const id of [standbyItems.header, standbyItems.auth]) {
      shard.advanceRevision();
      items.delete(shard, SystemItemType.standby, id);
    }
    // Later backups name the point as their origin, as after a restore.
    writeMarker(items, shard, { phase: RestorePhase.finished, backupId: point.id, lastKey: EMPTY_BYTES });
    this.#update(shard, { role: 'primary', problem: undefined });
    transactions.load(shard);
  }

  #isLoading(shard: Shard): boolean {
    return readMarker(this.#options.items, shard)?.phase === RestorePhase.loading;
  }

  #update(shard: Shard, fields: Partial<StandbyMarker>): undefined {
    const { items, timeOf } = this.#options;
    writeStandbyMarker(items, shard, {
      ...(shard.standby ?? UNCLAIMED),
      ...fields,
      contactAt: timeOf(shard),
    });
  }
}

function isReplaying(role: StandbyRole): boolean {
  return role === 'following' || role === 'promoting';
}

function isAt(marker: StandbyMarker, replays: number): boolean {
  return marker.replays === replays && marker.offset === 0;
}
