import { Reader, Writer } from '@flotilla/base';
import { type Compressor, type Failpoints, Lane, noFailpoints } from '@flotilla/ports';
import { limits } from '@flotilla/wire';

/**
 * Compression of large peer frames. A compressed body is: kind u8 · raw length u32 · compressed bytes. An
 * incompressible body is sent unchanged, and the link then skips compression for a number of frames.
 */

export interface CompressionOptions {
  /** `auto` disables compression over loopback, where it costs more than it saves. */
  readonly mode: 'auto' | 'always' | 'off';
  readonly consensusBytesMin: number;
  readonly bulkBytesMin: number;
  /** Compressing larger bodies would block the event loop. */
  readonly bytesMax: number;
}

const CONSENSUS_LEVEL = 1;
const BULK_LEVEL = 3;
/** Frames sent uncompressed after an incompressible body. */
const SKIPPED_FRAMES = 32;
const HEAD_BYTES = 5;

export class FrameCompressor {
  readonly #compressor: Compressor;
  readonly #options: CompressionOptions;
  readonly #failpoints: Failpoints;
  #skip = 0;

  constructor(compressor: Compressor, options: CompressionOptions, failpoints: Failpoints = noFailpoints) {
    this.#compressor = compressor;
    this.#options = options;
    this.#failpoints = failpoints;
  }

  /** Returns the compressed body, or undefined to send the frame uncompressed. */
  compress(lane: number, kind: number, body: Uint8Array, remoteAddress: string): Uint8Array | undefined {
    const { mode, consensusBytesMin, bulkBytesMin, bytesMax } = this.#options;
    const isBulk = lane === Lane.bulk;
    const isSmall = body.length < (isBulk ? bulkBytesMin : consensusBytesMin);
    if ((isSmall && !this.#failpoints.take('frame-packed')) || body.length > bytesMax) return undefined;
    if (mode === 'off' || (mode === 'auto' && isLoopback(remoteAddress))) return undefined;
    if (this.#skip > 0) {
      this.#skip--;
      return undefined;
    }
    const packed = this.#compressor.compress(body, isBulk ? BULK_LEVEL : CONSENSUS_LEVEL);
    if (packed.length + HEAD_BYTES > body.length * 0.875) {
      this.#skip = SKIPPED_FRAMES;
      return undefined;
    }
    const out = new Writer(HEAD_BYTES + packed.length);
    out.u8(kind);
    out.u32(body.length);
    out.raw(packed);
    return out.take();
  }

  decompress(packedBody: Uint8Array): { readonly kind: number; readonly body: Uint8Array } {
    const from = new Reader(packedBody);
    const kind = from.u8();
    const rawLength = from.count(limits.peerFrameBytes, 0);
    return { kind, body: this.#compressor.decompress(from.raw(from.remaining), rawLength) };
  }
}

function isLoopback(address: string): boolean {
  return address.startsWith('127.') || address.startsWith('[::1]') || address.startsWith('[::ffff:127.');
}
