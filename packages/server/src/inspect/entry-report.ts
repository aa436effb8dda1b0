import { CONTROLLER_GID, DecodeError, type Entry, EntryKind, type GroupName } from '@flotilla/base';
import { decodeControllerRequest, readControllerEntryHead } from '@flotilla/controller';
import { decodeConfChange } from '@flotilla/raft';
import type { StoredLog } from '@flotilla/storage';
import { MsgpackControlCodec } from '@flotilla/transport';
import { EntryBody, entryBodyOf, entryParts, readEntryHead } from '@flotilla/wire';

/** One command in an entry. A client batch has several. */
export interface PartReport {
  readonly name: string;
  readonly shard: number | undefined;
  readonly key: Uint8Array | undefined;
}

export interface EntryReport {
  readonly index: number;
  readonly term: number;
  readonly bytes: number;
  readonly parts: readonly PartReport[];
  /** Corruption of the stored run that contains this entry. */
  readonly damage: string | undefined;
}

const codec = new MsgpackControlCodec();

function part(name: string, shard?: number, key?: Uint8Array): PartReport {
  return { name, shard, key };
}

/** Describes the parts of an entry. An undecodable entry is not corruption: every replica rejects it in the same way. */
export function partsOf(group: GroupName, { kind, data }: Entry): readonly PartReport[] {
  try {
    if (kind !== EntryKind.normal) {
      const { changes } = decodeConfChange(data);
      return changes.length === 0
        ? [part('leaveJoint')]
        : changes.map((change) => part(`${change.kind}Replica`));
    }
    if (data.length === 0) return [part('beginTerm')];
    if (group.gid !== CONTROLLER_GID) {
      return entryBodyOf(readEntryHead(data)) === EntryBody.upgrade ? [part('upgrade')] : entryParts(data);
    }
    const { body, format } = readControllerEntryHead(data);
    return [part(decodeControllerRequest(codec, body, format).command.kind)];
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return [part('unreadable')];
  }
}

/** Yields the entries starting at `from`, with a placeholder for each unreadable run. */
export function* entryReports(log: StoredLog, from: number): Generator<EntryReport> {
  // The extent of a corrupt run is known only once the next run is read.
  let hidden: EntryReport | undefined;
  for (const { first, entries, damage } of log.runs()) {
    if (hidden !== undefined && first > from) yield hidden;
    hidden =
      entries.length > 0 ? undefined : { index: Math.max(first, from), term: 0, bytes: 0, parts: [], damage };
    for (const entry of entries) {
      const { index, term, data } = entry;
      if (index >= from) yield { index, term, bytes: data.length, parts: partsOf(log.group, entry), damage };
    }
  }
  if (hidden !== undefined) yield hidden;
}
