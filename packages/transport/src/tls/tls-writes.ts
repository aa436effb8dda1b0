import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';

/** Smaller pieces cost CPU time, and save little memory. */
const PIECE_BYTES = 65_536;

type Done = (error?: Error | null) => void;

interface Chunk {
  readonly chunk: Uint8Array | string;
  readonly encoding: BufferEncoding;
}

/**
 * Makes a TLS socket encrypt large writes in pieces. Node keeps a buffer as large as a socket's largest write until the socket
 * closes, so hundreds of idle clients could each hold a megabyte. The pieces follow each other within one turn of the event loop.
 */
export function limitTlsWrites(socket: Socket): void {
  if (!(socket instanceof TLSSocket)) return;
  const write = socket._write.bind(socket);
  const writev = socket._writev?.bind(socket);
  if (writev === undefined) return;
  const writeInPieces = (chunks: readonly Chunk[], done: Done): void => {
    const pieces = piecesOf(chunks);
    const next: Done = (error) => {
      const piece = error ? undefined : pieces.next().value;
      if (piece === undefined) done(error);
      else writev(piece, next);
    };
    next();
  };
  socket._write = (chunk: Chunk['chunk'], encoding, done): void => {
    if (chunk.length <= PIECE_BYTES) write(chunk, encoding, done);
    else writeInPieces([{ chunk, encoding }], done);
  };
  socket._writev = (chunks: Chunk[], done): void => {
    if (chunks.reduce((sum, { chunk }) => sum + chunk.length, 0) <= PIECE_BYTES) writev(chunks, done);
    else writeInPieces(chunks, done);
  };
}

function* piecesOf(chunks: readonly Chunk[]): Generator<Chunk[], undefined> {
  let piece: Chunk[] = [];
  let room = PIECE_BYTES;
  for (const { chunk, encoding } of chunks) {
    let rest = typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk;
    while (rest.length > 0) {
      const part = rest.subarray(0, room);
      piece.push({ chunk: part, encoding });
      rest = rest.subarray(part.length);
      room -= part.length;
      if (room > 0) continue;
      yield piece;
      [piece, room] = [[], PIECE_BYTES];
    }
  }
  if (piece.length > 0) yield piece;
}
