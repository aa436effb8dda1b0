/** Splits a byte stream into numbered lines with bounded memory. */

/** Enough for the largest key and value written entirely as \u escapes. */
export const LINE_BYTES_MAX: number = 8 * 1024 * 1024;

export interface Line {
  /** Counted from 1. */
  readonly number: number;
  /** Undefined if the line is too long or not UTF-8; see `fault`. */
  readonly text: string | undefined;
  readonly fault: string;
}

export const NOT_UTF8 = 'not UTF-8';

const NEWLINE = 10;
const RETURN = 13;

export async function* readLines(
  chunks: AsyncIterable<Uint8Array>,
  lineBytesMax?: number,
): AsyncGenerator<Line> {
  for await (const lines of readLinesByChunk(chunks, lineBytesMax)) yield* lines;
}

/** Yields the lines that end in each chunk. */
export async function* readLinesByChunk(
  chunks: AsyncIterable<Uint8Array>,
  lineBytesMax: number = LINE_BYTES_MAX,
): AsyncGenerator<readonly Line[]> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let number = 0;
  let parts: Uint8Array[] = [];
  let length = 0;
  let tooLong = false;

  const finish = (last: Uint8Array): Line => {
    number += 1;
    const long = tooLong || length + last.length > lineBytesMax;
    const bytes = parts.length === 0 ? last : Buffer.concat([...parts, last]);
    parts = [];
    length = 0;
    tooLong = false;
    if (long) {
      const fault = `longer than ${lineBytesMax} bytes, more than any record needs`;
      return { number, text: undefined, fault };
    }
    const end = bytes.length > 0 && bytes[bytes.length - 1] === RETURN ? bytes.length - 1 : bytes.length;
    try {
      // The decoder strips a byte order mark.
      return {
        number,
        text: decoder.decode(end === bytes.length ? bytes : bytes.subarray(0, end)),
        fault: '',
      };
    } catch {
      return { number, text: undefined, fault: NOT_UTF8 };
    }
  };

  for await (const chunk of chunks) {
    const lines: Line[] = [];
    let begin = 0;
    for (;;) {
      const end = chunk.indexOf(NEWLINE, begin);
      if (end === -1) break;
      lines.push(finish(chunk.subarray(begin, end)));
      begin = end + 1;
    }
    const rest = chunk.subarray(begin);
    length += rest.length;
    if (length > lineBytesMax) {
      // Discard the data and report the line once its end is found.
      tooLong = true;
      parts = [];
    } else if (rest.length > 0) {
      parts.push(rest);
    }
    yield lines;
  }
  if (length > 0) yield [finish(new Uint8Array(0))];
}
