import {
  assert,
  CorruptionError,
  type Entry,
  type GroupName,
  groupNameText,
  type HardState,
  must,
} from '@flotilla/base';
import type { LogStore, LogWrite, ReplicaRecord } from '@flotilla/ports';
import { GroupMap } from '../group-map.ts';
import { MemoryCommits, type MemoryWorld } from './commits.ts';
import { MemoryLogGroup } from './log-group.ts';

/**
 * Log store for simulations. Reads see `#applied`, and a power cut leaves `#durable`. They differ by the
 * pending commits.
 */
export class MemoryLogStore implements LogStore {
  readonly #world: MemoryWorld;
  readonly #commits: MemoryCommits;
  readonly #applied = new GroupMap<MemoryLogGroup>();
  readonly #durable = new GroupMap<MemoryLogGroup>();
  #durableCommits = 0;

  constructor(world: MemoryWorld) {
    this.#world = world;
    this.#commits = new MemoryCommits(world);
  }

  replicas(): readonly ReplicaRecord[] {
    this.#commits.assertAlive();
    return [...this.#applied.values()].map((group) => group.record);
  }

  damaged(): readonly GroupName[] {
    return [...this.#applied.values()].flatMap((group) =>
      group.corruptAt === 'all' ? [group.record.group] : [],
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
      () => `${groupNameText(group)}: entries [${lo}, ${hi}) are not all in ${log.first}..${log.last}`,
    );
    if (typeof log.corruptAt === 'number' && log.corruptAt >= lo && log.corruptAt < hi)
      throw corruptionError(log);
    const begin = lo - log.first;
    const limit = hi - log.first;
    let end = begin;
    for (let bytes = 0; end < limit; end++) {
      bytes += must(log.entries[end], 'an entry').data.length;
      if (bytes > bytesMax && end > begin) break;
    }
    return log.entries.slice(begin, end);
  }

  commit(writes: readonly LogWrite[], done: (failure: Error | undefined) => void): void {
    this.#commits.assertAlive();
    for (const { group, replica } of writes) {
      const log = this.#applied.get(group);
      if (log?.corruptAt === 'all' && replica === undefined) throw corruptionError(log);
    }
    for (const write of writes) applyWrite(this.#applied, write);
    this.#commits.push(() => {
      for (const write of writes) applyWrite(this.#durable, write);
      this.#durableCommits++;
    }, done);
  }

  bytes(group: GroupName): number {
    return this.#applied.get(group)?.bytes ?? 0;
  }

  // Simulator controls.

  get pendingCommits(): number {
    return this.#commits.pendingCount;
  }

  /** Commits that became durable since the disk was created. */
  get durableCommits(): number {
    return this.#durableCommits;
  }

  /** Simulates a process crash: all commits survive, and no more callbacks run. */
  crash(): MemoryLogStore {
    return this.powerCut((pending) => pending);
  }

  /** Simulates a power cut: only the first `keep(count)` pending commits survive. */
  powerCut(keep: (pendingCount: number) => number): MemoryLogStore {
    this.#commits.crash(keep(this.#commits.pendingCount));
    const next = new MemoryLogStore(this.#world);
    next.#durableCommits = this.#durableCommits;
    for (const group of this.#durable.values()) {
      next.#applied.add(group.record.group, group.copy());
      next.#durable.add(group.record.group, group);
    }
    return next;
  }

  /** An independent store on another disk, with what is durable now. */
  copyTo(world: MemoryWorld): MemoryLogStore {
    const copy = new MemoryLogStore(world);
    copy.#durableCommits = this.#durableCommits;
    for (const group of this.#durable.values()) {
      copy.#applied.add(group.record.group, group.copy());
      copy.#durable.add(group.record.group, group.copy());
    }
    return copy;
  }

  failNextCommit(failure: Error = new Error('injected: input/output error')): void {
    this.#commits.failNext(failure);
  }

  stall(): void {
    this.#commits.stall();
  }

  resume(): void {
    this.#commits.resume();
  }

  /**
   * Corrupts the entry at `index`, which the next read of it or a restart detects. Without an index, the
   * group's whole log becomes unreadable immediately.
   */
  corrupt(group: GroupName, index?: number): void {
    for (const level of [this.#applied, this.#durable]) {
      const log = level.get(group);
      if (log !== undefined) log.corruptAt = index ?? 'all';
    }
  }

  #readable(group: GroupName): MemoryLogGroup | undefined {
    this.#commits.assertAlive();
    const log = this.#applied.get(group);
    if (log?.corruptAt === 'all') throw corruptionError(log);
    return log;
  }
}

function applyWrite(groups: GroupMap<MemoryLogGroup>, write: LogWrite): void {
  let log = groups.get(write.group);
  if (log === undefined) {
    const record = must(
      write.replica,
      () => `group ${groupNameText(write.group)} must begin with a replica record`,
    );
    log = new MemoryLogGroup({ ...record, raftId: 0, removed: false });
    groups.add(write.group, log);
  }
  log.apply(write);
}

function corruptionError(log: MemoryLogGroup): CorruptionError {
  const name = groupNameText(log.record.group);
  return new CorruptionError(`log of group ${name}: a checksum does not match (injected)`, { group: name });
}
