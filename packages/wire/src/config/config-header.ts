import { DecodeError, Reader, type Writer } from '@flotilla/base';
import { type ShardOrigin, shardOrigins } from '../data/shard-map.ts';
import { supports } from '../versions.ts';
import { readExtensions, withoutAuth } from './config-extensions.ts';

/**
 * The header of an encoded config or config delta.
 *
 *   cluster format 1:   layout 3
 *   later formats:      layout 4 · cluster format u8
 *   after a doubling:   layout 5 · cluster format u8 · depth u8
 *   with key ranges:    layout 6 · cluster format u8 · count u16 · (parent u16 · rule)…
 *
 * Since format 2, the section of `config-extensions.ts` follows.
 */
const Layout = { withoutFormat: 3, withFormat: 4, withDepth: 5, withOrigins: 6 } as const;

export function writeConfigHeader(
  out: Writer,
  format: number,
  depth = 0,
  origins?: readonly ShardOrigin[],
): void {
  if (origins !== undefined) {
    out.u8(Layout.withOrigins);
    out.u8(format);
    shardOrigins.write(out, origins);
  } else if (depth > 0) {
    out.u8(Layout.withDepth);
    out.u8(format);
    out.u8(depth);
  } else if (supports(format, 'configExtensions')) {
    out.u8(Layout.withFormat);
    out.u8(format);
  } else {
    out.u8(Layout.withoutFormat);
  }
}

/** Reads the format of a config, and its depth or origins. `what` names the message in errors. */
export function readConfigHeader(
  from: Reader,
  what: string,
): { readonly format: number; readonly depth?: number; readonly origins?: readonly ShardOrigin[] } {
  const layout = from.u8();
  if (layout === Layout.withoutFormat) return { format: 1 };
  if (layout === Layout.withFormat) return { format: from.u8() };
  if (layout === Layout.withDepth) return { format: from.u8(), depth: from.u8() };
  if (layout === Layout.withOrigins) return { format: from.u8(), origins: shardOrigins.read(from) };
  throw new DecodeError(`${what} format ${layout} is not known here`, { format: layout });
}

/** Reads the number of an encoded config without decoding its shards, groups and stores. */
export function readConfigNumber(encoded: Uint8Array): number {
  const from = new Reader(encoded);
  readExtensions(from, readConfigHeader(from, 'config').format);
  return from.u53();
}

/** Converts an encoded config or delta for a client, which must not receive the users and roles. */
export function configForClient(encoded: Uint8Array): Uint8Array {
  if (encoded.length === 0 || encoded[0] === Layout.withoutFormat) return encoded;
  const from = new Reader(encoded);
  readConfigHeader(from, 'config');
  return withoutAuth(encoded, from.at);
}
