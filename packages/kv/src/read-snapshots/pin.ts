import { binaryText, prefixEnd, type Writer } from '@flotilla/base';
import {
  isKeyRead,
  isScanRead,
  type Read,
  ReadKind,
  Status,
  shardOfField,
  writeColdRecord,
  writeRecord,
  writeRefused,
  writeStatus,
} from '@flotilla/wire';
import { type KeySpan, spanContains } from '@flotilla/wire/internal/extent';
import type { Positions } from '@flotilla/wire/internal/read-snapshots';
import { executeCount } from '../commands/count.ts';
import { executeScan, type ReadContext } from '../commands/shard-reads.ts';
import { keyUnder } from '../records/keys.ts';
import {
  isCold,
  isExpired,
  recordCreateVersion,
  recordExpiresAt,
  recordValueBytes,
  recordVersion,
} from '../records/record-format.ts';
import { type ColdHole, noteHole, valueOrPlaceholder } from '../tiering/stub.ts';
import type { PinnedCopy, PinScope } from './pinned-copy.ts';

/** Keeps the records with some prefixes readable as of one applied index. */
export class Pin implements PinScope {
  /** The memory of its images. */
  bytes = 0;
  readonly spans: readonly KeySpan[];
  /** By shard number. Only shards that can hold keys of the prefixes have one. */
  readonly copies: Map<number, PinnedCopy> = new Map();
  /** Those of the whole group, at its instant. */
  readonly positions: Positions;
  readonly #prefixes: readonly string[];

  constructor(prefixes: readonly Uint8Array[], positions: Positions) {
    this.positions = positions;
    this.spans = prefixes.map((prefix) => ({ from: prefix, to: prefixEnd(prefix) }));
    this.#prefixes = prefixes.map(binaryText);
  }

  covers(name: string): boolean {
    return this.#prefixes.some((prefix) => name.startsWith(prefix));
  }

  addBytes(bytes: number): void {
    this.bytes += bytes;
  }

  /** Executes one read and writes one result. It ignores locks. Other keys have no images, so a read of them is refused. */
  read(read: Read, out: Writer, holes: ColdHole[]): void {
    const copy = this.copies.get(shardOfField(read.shard));
    if (copy === undefined || !this.#allows(read)) {
      writeRefused(out, 'a read outside the snapshot');
    } else if (isKeyRead(read.kind)) {
      writeFound(copy, read, out, holes);
    } else {
      const context: ReadContext = { clock: () => copy.time, isStale: true, holes };
      (read.kind === ReadKind.count ? executeCount : executeScan)(copy, copy, read, copy.time, context, out);
    }
  }

  #allows({ kind, key, hasEnd, to, otherShards }: Read): boolean {
    if (kind === ReadKind.get || kind === ReadKind.peek) return this.covers(binaryText(key));
    const range = { from: key, to: hasEnd ? to : undefined };
    const isRange = (isScanRead(kind) || kind === ReadKind.count) && otherShards === undefined;
    return isRange && this.spans.some((span) => spanContains(span, range));
  }
}

/** Unlike `executeGet`, it does not take version 0 for absence: the write of an intent has no version yet. */
function writeFound(copy: PinnedCopy, { kind, key }: Read, out: Writer, holes: ColdHole[]): void {
  const record = copy.get(keyUnder(copy.recordHead, key));
  if (record === undefined || isExpired(recordExpiresAt(record), copy.time)) {
    writeStatus(out, Status.absent);
  } else if (kind === ReadKind.peek && isCold(record)) {
    writeColdRecord(out, recordVersion(record), recordCreateVersion(record), recordValueBytes(record));
  } else {
    writeRecord(out, recordVersion(record), recordCreateVersion(record), valueOrPlaceholder(record));
    noteHole(holes, out, key, record);
  }
}
