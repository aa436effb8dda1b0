import { createHash } from 'node:crypto';
import { DecodeError, Reader, utf8Decode, utf8Encode, Writer } from '@flotilla/base';
import { type PointHeader, type PrefixPlacement, pointHeader } from '@flotilla/wire';
import { readPrefixPlacements, writePrefixPlacements } from '@flotilla/wire/internal/prefix-placements';
import { canGrowTo, type ShardOrigin, shardOrigins } from '@flotilla/wire/internal/shard-map';
import { BackupError, corruptFile } from '../backup-error.ts';
import { decodeBlock, encodeBlock, splitBlocks } from '../page-file.ts';
import type { BackupStore } from '../ports.ts';
import { isValidSignature } from '../signature.ts';
import { readFile, writeFile } from '../store-io.ts';
import { parsePointId } from './catalog.ts';

/**
 * The file of a restore point consists of blocks like those of a page file:
 *
 *   first block:   format u8 · [start shard count u16, from format 2] · [placement rules, from format 3] ·
 *                  [new origins, in format 4] · `pointHeader`
 *   other blocks:  the journals since the previous point, in the order of the shards
 *   last block:    the SHA-256 of the earlier compressed blocks, in hexadecimal · [its signature, in base64]
 */

/** A point has the lowest format that can describe it, so that earlier versions read as many points as possible. */
const PointFormat = { plain: 1, afterSplit: 2, withPlacement: 3, withOrigins: 4 } as const;
const LENGTH_BYTES = 4;
const SHA256_DIGITS = 64;

interface FirstBlock {
  readonly header: PointHeader;
  /** The shard count at the start of the chain's journals, which may precede its backup. */
  readonly startShardCount: number;
  /** All rules that the cluster had at the point. */
  readonly prefixPlacements: readonly PrefixPlacement[];
  /** In the range layout, the origins of the shards that the previous point lacks. The first point of a backup has all. */
  readonly newOrigins?: readonly ShardOrigin[] | undefined;
}

export interface PointFile extends FirstBlock {
  readonly sha256: string;
  /** Empty if the point is not signed. */
  readonly signature: string;
}

/** Receives a part of a shard's journal, before the file's checksum is checked. */
type TakeJournal = (shard: number, position: number, bytes: Uint8Array) => void;

/** The prefix keeps the signature from being valid for a manifest. */
function signedText(sha256: string): string {
  return `point ${sha256}`;
}

export function isSignedBy({ sha256, signature }: PointFile, key: string | Uint8Array): boolean {
  return isValidSignature(key, signedText(sha256), signature);
}

/** Returns the checksum and the size of the file. */
export async function writePointFile(
  store: BackupStore,
  first: FirstBlock,
  journals: AsyncIterable<Uint8Array>,
  sign: ((text: string) => string) | undefined,
): Promise<{ readonly sha256: string; readonly bytes: number }> {
  const { header } = first;
  const file = { sha256: '', bytes: 0 };
  const hash = createHash('sha256');
  async function* contents(): AsyncGenerator<Uint8Array> {
    yield encodeFirstBlock(first);
    yield* journals;
    const sha256 = hash.copy().digest('hex');
    yield utf8Encode(sha256 + (sign?.(signedText(sha256)) ?? ''));
    file.sha256 = sha256;
  }
  async function* blocks(): AsyncGenerator<Uint8Array> {
    for await (const bytes of contents()) {
      const block = await encodeBlock(bytes);
      hash.update(block.subarray(LENGTH_BYTES));
      file.bytes += block.length;
      yield block;
    }
  }
  await writeFile(store, header.id, blocks());
  if (file.sha256 === '')
    throw corruptFile(header.id, 'the backup store reported success before it had read all data');
  return file;
}

/** Reads a whole file, and checks it against its checksum. */
export async function readPointFile(store: BackupStore, id: string, take?: TakeJournal): Promise<PointFile> {
  const blocks = splitBlocks(readFile(store, id));
  const hash = createHash('sha256');
  const next = async (): Promise<Uint8Array> => {
    const block = await blocks.next();
    if (block.done === true) throw new DecodeError('it ends early');
    hash.update(block.value);
    return decodeBlock(block.value);
  };
  try {
    const first = decodeFirstBlock(id, await next());
    let rest: Uint8Array = new Uint8Array();
    for (const { shard, from, position } of first.header.shards) {
      for (let at = from; at < position;) {
        if (rest.length === 0) rest = await next();
        const part = rest.subarray(0, position - at);
        take?.(shard, at, part);
        at += part.length;
        rest = rest.subarray(part.length);
      }
    }
    const sha256 = hash.copy().digest('hex');
    const trailer = utf8Decode(await next());
    if (!trailer.startsWith(sha256)) throw new DecodeError('its checksum does not match');
    if ((await blocks.next()).done !== true) throw new DecodeError('it continues after its checksum');
    return { ...first, sha256, signature: trailer.slice(SHA256_DIGITS) };
  } catch (error) {
    throw error instanceof DecodeError ? corruptPoint(id, error.message) : error;
  } finally {
    await blocks.return(undefined);
  }
}

function formatOf({ header, startShardCount, prefixPlacements, newOrigins }: FirstBlock): number {
  if (newOrigins !== undefined) return PointFormat.withOrigins;
  if (prefixPlacements.length > 0) return PointFormat.withPlacement;
  return startShardCount === header.shards.length ? PointFormat.plain : PointFormat.afterSplit;
}

function encodeFirstBlock(first: FirstBlock): Uint8Array {
  const out = new Writer();
  const format = formatOf(first);
  out.u8(format);
  if (format >= PointFormat.afterSplit) out.u16(first.startShardCount);
  if (format >= PointFormat.withPlacement) writePrefixPlacements(out, first.prefixPlacements);
  if (first.newOrigins !== undefined) shardOrigins.write(out, first.newOrigins);
  pointHeader.write(out, first.header);
  return out.take();
}

function decodeFirstBlock(id: string, block: Uint8Array): FirstBlock {
  const from = new Reader(block);
  const format = from.u8();
  if (format > PointFormat.withOrigins) {
    throw new BackupError(
      'newer-format',
      `restore point ${id} has format ${format}, and this version reads formats up to ${PointFormat.withOrigins}: upgrade Flotilla`,
    );
  }
  const countBeforeSplits = format >= PointFormat.afterSplit ? from.u16() : undefined;
  const prefixPlacements = format >= PointFormat.withPlacement ? readPrefixPlacements(from) : [];
  const newOrigins = format >= PointFormat.withOrigins ? shardOrigins.read(from) : undefined;
  const header = pointHeader.decode(from.raw(from.remaining));
  if (header.id !== id) throw new DecodeError('it was written under another name');
  const startShardCount = countBeforeSplits ?? header.shards.length;
  const count = header.shards.length;
  const isValid =
    newOrigins === undefined
      ? canGrowTo(startShardCount, count)
      : startShardCount <= count && newOrigins.length < count;
  if (!isValid) throw new DecodeError('its shard counts are invalid');
  return { header, startShardCount, prefixPlacements, newOrigins };
}

export function corruptPoint(id: string, problem: string): BackupError {
  const time = new Date(parsePointId(id)?.time ?? 0).toISOString();
  return new BackupError(
    'damaged',
    `restore point ${id} is corrupt: ${problem}. Use another copy of its backup, or a time before ${time}`,
  );
}
