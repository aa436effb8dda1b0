import type { GetObjectCommandOutput } from '@aws-sdk/client-s3';

export interface Range {
  readonly bytes: Uint8Array;
  /** The size of the object. */
  readonly total: number;
  readonly etag: string | undefined;
}

/** A response is not the requested part of the object that the download began with. */
export class RangeMismatch extends Error {}

/** Reads the body, and checks it against the headers and the request. */
export async function rangeOf(response: GetObjectCommandOutput, at: number, count: number): Promise<Range> {
  const { Body, ContentRange, ETag: etag } = response;
  const bytes = (await Body?.transformToByteArray()) ?? new Uint8Array();
  // A server may ignore the range and send the whole object.
  if (ContentRange === undefined && at === 0) return { bytes, total: bytes.length, etag };
  const [, first, last, size] = /^bytes (\d+)-(-?\d+)\/(\d+)$/.exec(ContentRange ?? '') ?? [];
  const total = Number(size);
  const end = Math.min(at + count, total);
  if (Number(first) !== at || Number(last) !== end - 1)
    throw new RangeMismatch(
      `the server sent ${ContentRange ?? 'no range'} for ${count} bytes at offset ${at}`,
    );
  if (bytes.length !== end - at) {
    const message = `the server sent ${bytes.length} of ${end - at} bytes`;
    throw Object.assign(new Error(message), { $retryable: {} });
  }
  return { bytes, total, etag };
}
