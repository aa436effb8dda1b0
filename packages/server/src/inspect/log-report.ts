import { CorruptionError, type HardState } from '@flotilla/base';
import type { StoredLog } from '@flotilla/storage';
import { partsOf } from './entry-report.ts';

interface TermReport {
  readonly term: number;
  entries: number;
  bytes: number;
}

/** A summary of one group's log. */
export interface LogReport {
  readonly gid: number;
  readonly incarnation: number;
  /** Undefined if the replica record is missing or unreadable. */
  readonly raftId: number | undefined;
  readonly generation: number | undefined;
  /** The replica was removed and must not restart on this store. */
  readonly removed: boolean;
  readonly hardState: HardState | undefined;
  /** Earlier entries have been compacted. */
  readonly first: number;
  /** One less than `first` if the log is empty. */
  readonly last: number;
  readonly terms: readonly TermReport[];
  /** Counts by command name. */
  readonly commands: Readonly<Record<string, number>>;
  /** Checksum mismatches, gaps and other inconsistencies. */
  readonly damage: readonly string[];
}

export function reportLog(log: StoredLog): LogReport {
  const { group, record, hardState } = log;
  const damage = [...log.damage];
  const terms = new Map<number, TermReport>();
  const commands: Record<string, number> = {};
  const compacted = record?.start.index ?? 0;
  let first: number | undefined;
  let last = compacted;
  try {
    for (const batch of log.runs()) {
      if (batch.damage !== undefined) damage.push(batch.damage);
      for (const entry of batch.entries) {
        if (entry.index <= compacted) continue;
        first ??= entry.index;
        last = entry.index;
        const term = terms.getOrInsert(entry.term, { term: entry.term, entries: 0, bytes: 0 });
        term.entries++;
        term.bytes += entry.data.length;
        for (const { name } of partsOf(group, entry)) commands[name] = (commands[name] ?? 0) + 1;
      }
    }
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error;
    damage.push(error.message);
  }
  if (record?.removed === false && hardState !== undefined && hardState.commit > last) {
    damage.push(`the log ends at ${last}, but entries up to ${hardState.commit} were committed`);
  }
  const term = [...terms.keys()].at(-1) ?? record?.start.term ?? 0;
  if (log.damage.length === 0 && term > (hardState?.term ?? 0)) {
    damage.push(`entry ${last} has term ${term}, but the hard state is older`);
  }
  return {
    ...group,
    raftId: record?.raftId,
    generation: record?.generation,
    removed: record?.removed ?? false,
    hardState,
    first: first ?? compacted + 1,
    last,
    terms: [...terms.values()],
    commands,
    damage,
  };
}
