import {
  assert,
  CorruptionError,
  type Entry,
  type GroupName,
  groupNameText,
  type HardState,
  must,
  plainBytes,
} from '@flotilla/base';
import type { Hasher, LogStore, LogWrite, ReplicaRecord, TimerId, Timers } from '@flotilla/ports';
import type { GroupMap } from './group-map.ts';
import { logLimits, storageTuning } from './limits.ts';
import { Arena } from './lmdb/arena.ts';
import type { LmdbEnvironment, LmdbTable } from './lmdb/environment.ts';
import { guardRead } from './lmdb/range.ts';
import { LmdbWriter } from './lmdb/writer.ts';
import { LmdbLogGroup, type LogPlan } from './lmdb-log-group.ts';
import {
  decodeRun,
  encodeHardState,
  encodeReplica,
  encodeRun,
  GROUP_KEY_BYTES,
  type RunHead,
  runKey,
} from './log-format.ts';
import { LogGarbage } from './log-garbage.ts';
import { type AbandonedRun, recoverLogs } from './log-recovery.ts';
import { ReadPages } from './read-pages.ts';

/** Index overhead per run, in memory and on disk. */
const RUN_COST_BYTES = 160;
/** Runs that one call reads from disk: about 1 ms of work. The caller continues with another call. */
const RUNS_READ_MAX = 256;

interface LogWork {
  readonly puts: number;
  readonly bytes: number;
  readonly done: (failure: Error | undefined) => void;
  readonly operations: readonly Operation[];
  readonly abandoned: readonly AbandonedRun[];
  readonly groups: readonly LmdbLogGroup[];
}

/** One put, or a delete without a value. For runs `epoch` is their epoch; for other tables it is unused. */
interface Operation {
  readonly table: LmdbTable;
  readonly group: Uint8Array;
  readonly epoch: number;
  readonly first: number;
  readonly value: Uint8Array | undefined;
}

export interface LmdbLogOptions {
  readonly timers: Timers;
  readonly hasher: Hasher;
  /** While this returns false, a commit fails an assertion. */
  readonly ready?: () => boolean;
  /** Returns false while disk space is too low to preallocate with zeros. */
  readonly mayGrow?: () => boolean;
  readonly cacheBytesMax?: number;
}

/**
 * The logs of all groups in one LMDB environment. An index of every log and the recent entries stay in
 * memory, so only lagging followers cause disk reads. Hard states and replica records have separate tables,
 * so that a commit of many groups rewrites few pages.
 */
export class LmdbLogStore implements LogStore {
  readonly #environment: LmdbEnvironment;
  readonly #hasher: Hasher;
  readonly #timers: Timers;
  readonly #runs: LmdbTable;
  readonly #hardStates: LmdbTable;
  readonly #replicas: LmdbTable;
  readonly #groups: GroupMap<LmdbLogGroup>;
  readonly #writer: LmdbWriter<LogWork>;
  readonly #arena = new Arena();
  readonly #cacheBytesMax: number;
  #cacheBytes = 0;
  readonly #pages = new ReadPages<LmdbLogGroup>();
  /** Groups with cached entries; the one that was appended to least recently comes first. */
  readonly #recent = new Set<LmdbLogGroup>();
  /** Runs that a written transaction has made unreferenced. */
  readonly #garbage: LogGarbage;
  #garbageTimer: TimerId | undefined;
  #writtenBytes = 0;
  #ageTimer: TimerId | undefined;

  constructor(environment: LmdbEnvironment, options: LmdbLogOptions) {
    this.#environment = environment;
    this.#hasher = options.hasher;
    this.#timers = options.timers;
    this.#cacheBytesMax = options.cacheBytesMax ?? storageTuning.entryCacheBytesMax;
    this.#runs = environment.table('runs');
    this.#hardStates = environment.table('hard');
    this.#replicas = environment.table('replicas');
    const recovered = recoverLogs(this.#hasher, {
      replicas: this.#replicas,
      hardStates: this.#hardStates,
      runs: this.#runs,
    });
    this.#groups = recovered.groups;
    this.#garbage = new LogGarbage(recovered.garbage);
    this.#writer = new LmdbWriter(
      environment,
      environment.main,
      {
        write: (works) => {
          this.#write(works);
          return undefined;
        },
        durable: (works) => this.#durable(works),
        writeBackground: () => {
          this.#remove(this.#garbage.takeMany());
          return undefined;
        },
      },
      {
        timers: options.timers,
        limits: logLimits,
        preallocation: () => (options.mayGrow?.() === false ? 'hole' : 'written'),
        sliced: false,
        ready: options.ready,
      },
    );
    this.#collectLater();
  }

  replicas(): readonly ReplicaRecord[] {
    return [...this.#groups.values()].flatMap((group) => (group.record.raftId === 0 ? [] : [group.record]));
  }

  damaged(): readonly GroupName[] {
    return [...this.#groups.values()].flatMap((group) =>
      group.corruption === undefined ? [] : [group.name],
    );
  }

  hardState(group: GroupName): HardState | undefined {
    return this.#readable(group)?.hardState;
  }

  span(group: GroupName): { readonly first: number; readonly last: number } {
    const log = this.#readable(group);
    return log === undefined ? { first: 1, last: 0 } : { first: log.first, last: log.last };
  }

  term(group: GroupName, index: number): number | undefined {
    return this.#readable(group)?.term(index);
  }

  entries(group: GroupName, lo: number, hi: number, bytesMax: number): readonly Entry[] {
    if (lo === hi) return [];
    const log = must(this.#readable(group), () => `no log of group ${groupNameText(group)}`);
    assert(
      lo >= log.first && lo < hi && hi <= log.last + 1,
      () => `${log.text}: entries [${lo}, ${hi}) are not all in ${log.first}..${log.last}`,
    );
    const page = lo < log.cache.first ? this.#pages.from(log, lo) : undefined;
    const isFitting = page !== undefined && page.bytes <= bytesMax && lo + page.entries.length <= hi;
    const found: Entry[] = isFitting ? page.entries.slice() : [];
    let bytes = isFitting ? page.bytes : 0;
    const end = (): readonly Entry[] => {
      const isRead = lo < log.cache.first && found.length > (page?.entries.length ?? 0);
      if (isRead) this.#pages.keep(log, { first: lo, entries: found.slice(), bytes });
      return found;
    };
    let reads = 0;
    for (let index = lo + found.length; index < hi; ) {
      // An oversized entry has already exceeded the limit, so do not read the next run.
      if (bytes > bytesMax) return end();
      const cached = index >= log.cache.first;
      if (!cached && reads++ === RUNS_READ_MAX) return end();
      const source = cached ? log.cache.entries : this.#readRun(log, log.runOf(index));
      const offset = cached ? log.cache.first : log.runOf(index);
      for (let at = index - offset; at < source.length && index < hi; at++) {
        const entry = must(source[at], 'an entry');
        if (bytes + entry.data.length > bytesMax && found.length > 0) return end();
        bytes += entry.data.length;
        found.push(entry);
        index++;
      }
    }
    return end();
  }

  commit(writes: readonly LogWrite[], done: (failure: Error | undefined) => void): void {
    for (const { group, replica } of writes) {
      const damage = this.#groups.get(group)?.corruption;
      if (damage !== undefined && replica === undefined) throw damage;
    }
    const plan = new Plan(this.#hasher, this.#arena, this.#tables(), (group, first) =>
      this.#readRun(group, first),
    );
    for (const write of writes) {
      const log = this.#groups.get(write.group) ?? this.#create(write);
      const first = write.entries?.[0]?.index ?? log.last + 1;
      if (write.replica !== undefined || write.compactTo !== undefined || first <= log.last)
        this.#pages.drop(log);
      const before = log.cache.bytes;
      log.apply(write, plan);
      plan.groups.push(log);
      this.#cacheBytes += log.cache.bytes - before;
      if (write.entries !== undefined) {
        this.#recent.delete(log);
        this.#recent.add(log);
      }
    }
    this.#writer.submit({
      puts: plan.operations.length,
      bytes: plan.bytes,
      done,
      operations: plan.operations,
      abandoned: plan.abandoned,
      groups: plan.groups,
    });
  }

  bytes(group: GroupName): number {
    const log = this.#groups.get(group);
    // With many small commits, the index is a significant part of the size.
    return log === undefined ? 0 : log.payloadBytes + RUN_COST_BYTES * log.runCount;
  }

  /** Bytes of entries in memory. */
  get cacheBytes(): number {
    return this.#cacheBytes;
  }

  /** Number of unreferenced runs that await removal. */
  get leftOverRuns(): number {
    return this.#garbage.count;
  }

  /** LMDB transactions since the environment was created. */
  get transactions(): number {
    return this.#writer.counter;
  }

  /** Writes what was committed and then closes the environment. */
  async close(): Promise<void> {
    if (this.#garbageTimer !== undefined) this.#timers.clear(this.#garbageTimer);
    await this.#writer.close();
    if (this.#ageTimer !== undefined) this.#timers.clear(this.#ageTimer);
    await this.#environment.close();
  }

  #tables(): { readonly runs: LmdbTable; readonly hardStates: LmdbTable; readonly replicas: LmdbTable } {
    return { runs: this.#runs, hardStates: this.#hardStates, replicas: this.#replicas };
  }

  #create(write: LogWrite): LmdbLogGroup {
    const record = must(
      write.replica,
      () => `group ${groupNameText(write.group)} must begin with a replica record`,
    );
    const log = new LmdbLogGroup({ ...record, raftId: 0, removed: false }, 0);
    this.#groups.add(write.group, log);
    return log;
  }

  #readable(group: GroupName): LmdbLogGroup | undefined {
    const log = this.#groups.get(group);
    if (log?.corruption !== undefined) throw log.corruption;
    return log;
  }

  #readRun(log: LmdbLogGroup, first: number): readonly Entry[] {
    const key = runKey(log.key, log.epoch, first);
    const bytes = guardRead(this.#runs, () => this.#runs.getBinary(key));
    const run = bytes && decodeRun(this.#hasher, key, plainBytes(bytes));
    // A corrupt page pointer can lead to an older run with the same key and a valid checksum.
    if (run === undefined || run.sum !== log.sumOf(first)) {
      throw new CorruptionError(
        `log of group ${log.text}: the stored entries from ${first} on are missing. ` +
          'The replica must not vote or serve requests, and must be replaced under a new raft id',
        { group: log.text, first },
      );
    }
    return run.entries;
  }

  /** Inside a transaction. */
  #write(works: readonly LogWork[]): void {
    for (const work of works) {
      for (const { table, group, epoch, first, value } of work.operations) {
        const key = table === this.#runs ? runKey(group, epoch, first) : group;
        if (value === undefined) table.remove(key);
        else table.put(key, value);
      }
      this.#garbage.add(work.abandoned);
    }
    const bytes = works.reduce((sum, work) => sum + work.bytes, 0);
    const puts = works.reduce((sum, work) => sum + work.puts, 0);
    this.#writtenBytes += bytes;
    this.#remove(this.#garbage.takeFor(bytes, puts));
  }

  #remove(runs: readonly AbandonedRun[]): void {
    for (const run of runs) this.#runs.remove(runKey(run.group, run.epoch, run.first));
  }

  #durable(works: readonly LogWork[]): void {
    for (const work of works) for (const group of work.groups) group.cache.unpin();
    this.#evict();
    this.#ageLater();
    this.#collectLater();
  }

  #evict(): void {
    if (this.#cacheBytes <= this.#cacheBytesMax) return;
    const goal = this.#cacheBytesMax * 0.75;
    for (const log of this.#recent) {
      if (this.#cacheBytes <= goal) return;
      this.#shrink(log, () => log.cache.evict(this.#cacheBytes - goal));
    }
  }

  #ageLater(): void {
    if (this.#recent.size === 0) return;
    this.#ageTimer ??= this.#timers.set(storageTuning.entryCacheMs, () => {
      this.#ageTimer = undefined;
      for (const log of this.#recent) this.#shrink(log, () => log.cache.age());
      this.#ageLater();
    });
  }

  #shrink(log: LmdbLogGroup, drop: () => void): void {
    const before = log.cache.bytes;
    drop();
    this.#cacheBytes += log.cache.bytes - before;
    if (log.cache.bytes === 0) this.#recent.delete(log);
  }

  /** When traffic is low, removes unreferenced runs in paced background transactions. */
  #collectLater(): void {
    if (this.#garbage.count === 0 || this.#garbageTimer !== undefined || this.#writer.closing) return;
    const busyAtBytes = this.#writtenBytes + storageTuning.garbageQuietBytesMax;
    this.#garbageTimer = this.#timers.set(storageTuning.garbageDelayMs, () => {
      this.#garbageTimer = undefined;
      if (this.#garbage.count === 0 || this.#writer.failure !== undefined) return;
      if (this.#writtenBytes < busyAtBytes) this.#writer.requestBackground();
      this.#collectLater();
    });
  }
}

/** Collects what one commit does to the tables. */
class Plan implements LogPlan {
  readonly operations: Operation[] = [];
  readonly abandoned: AbandonedRun[] = [];
  readonly groups: LmdbLogGroup[] = [];
  bytes = 0;
  readonly #hasher: Hasher;
  readonly #take: (bytes: number) => Uint8Array;
  readonly #tables: {
    readonly runs: LmdbTable;
    readonly hardStates: LmdbTable;
    readonly replicas: LmdbTable;
  };
  readonly #read: (group: LmdbLogGroup, first: number) => readonly Entry[];

  constructor(
    hasher: Hasher,
    arena: Arena,
    tables: { readonly runs: LmdbTable; readonly hardStates: LmdbTable; readonly replicas: LmdbTable },
    read: (group: LmdbLogGroup, first: number) => readonly Entry[],
  ) {
    this.#hasher = hasher;
    this.#take = (bytes) => arena.take(bytes);
    this.#tables = tables;
    this.#read = read;
  }

  putReplica(group: LmdbLogGroup): void {
    const value = encodeReplica(this.#hasher, group.record, group.epoch);
    this.#add(this.#tables.replicas, group, 0, 0, value);
  }

  putHardState(group: LmdbLogGroup): void {
    const { hardState } = group;
    const value =
      hardState === undefined ? undefined : encodeHardState(this.#take, this.#hasher, group.name, hardState);
    this.#add(this.#tables.hardStates, group, 0, 0, value);
  }

  putRun(group: LmdbLogGroup, head: RunHead, entries: readonly Entry[]): number {
    const value = encodeRun(this.#take, this.#hasher, group.name, head, entries);
    const sum = this.#hasher.low;
    this.#add(this.#tables.runs, group, head.epoch, head.first, value);
    return sum;
  }

  deleteRun(group: LmdbLogGroup, epoch: number, first: number): void {
    this.#add(this.#tables.runs, group, epoch, first, undefined);
  }

  abandonRun(group: LmdbLogGroup, epoch: number, first: number, bytes?: number): void {
    this.abandoned.push({ group: group.key, epoch, first, bytes });
  }

  readRun(group: LmdbLogGroup, first: number): readonly Entry[] {
    return this.#read(group, first);
  }

  #add(
    table: LmdbTable,
    group: LmdbLogGroup,
    epoch: number,
    first: number,
    value: Uint8Array | undefined,
  ): void {
    this.operations.push({ table, group: group.key, epoch, first, value });
    this.bytes += (value?.length ?? 0) + GROUP_KEY_BYTES;
  }
}
