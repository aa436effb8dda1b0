import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { type Chunks, malformedInput, peek } from './source.ts';

/** Turns a file that may be compressed or in another encoding into UTF-8. */

const SIGNATURE_BYTES = 4;

/** Files that cannot be read, by their first bytes in hexadecimal. */
const unsupported: readonly (readonly [RegExp, string])[] = [
  [/^504b0304/, 'this is a ZIP archive or a spreadsheet workbook: extract it, or save the sheet as CSV'],
  [/^d0cf11e0/, 'this is an Excel workbook: save the sheet as CSV'],
  [/^28b52ffd/, 'this is compressed with zstd: pipe it through zstd -dc'],
  [/^fd377a58/, 'this is compressed with xz: pipe it through xz -dc'],
  [/^425a683[1-9]/, 'this is compressed with bzip2: pipe it through bzip2 -dc'],
  [/^(fffe0000|0000feff|(?!00)..000000|000000(?!00)..)/, 'this is UTF-32: save it as UTF-8'],
];

async function signatureOf(chunks: Chunks): Promise<[string, (offset: number) => Chunks]> {
  const { head, from } = await peek(chunks, (bytes) => bytes.length >= SIGNATURE_BYTES);
  return [head.toString('hex', 0, SIGNATURE_BYTES), from];
}

/**
 * Returns the variant of UTF-16 that the input starts with, if any. Without a byte order mark, UTF-16 is recognized
 * by the zero bytes of two ASCII characters.
 */
function utf16Of(signature: string): string | undefined {
  if (/^(fffe|((?!00)..00){2})/.test(signature)) return 'utf-16le';
  return /^(feff|(00(?!00)..){2})/.test(signature) ? 'utf-16be' : undefined;
}

async function* gunzip(chunks: Chunks): AsyncGenerator<Uint8Array> {
  try {
    // An error of either stream ends the iteration.
    yield* pipeline(chunks, createGunzip(), () => {});
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (!code?.startsWith('Z_')) throw error;
    throw malformedInput(`the gzip data is truncated or corrupt (${message})`);
  }
}

async function* transcode(chunks: Chunks, encoding: string): AsyncGenerator<Uint8Array> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  const convert = (chunk?: Uint8Array): Uint8Array => {
    try {
      return Buffer.from(decoder.decode(chunk, { stream: chunk !== undefined }));
    } catch {
      throw malformedInput(`the text is truncated or is not valid ${encoding}`);
    }
  };
  for await (const chunk of chunks) yield convert(chunk);
  yield convert();
}

/**
 * Removes gzip compression and the byte order mark. `encoding` applies to text that is not recognized as
 * Unicode. UTF-8 is passed through unchecked, so that the reader can name the invalid line.
 */
export async function* decodeInput(chunks: Chunks, encoding = 'utf-8'): AsyncGenerator<Uint8Array> {
  let [signature, from] = await signatureOf(chunks);
  if (signature.startsWith('1f8b')) [signature, from] = await signatureOf(gunzip(from(0)));
  const refusal = unsupported.find(([pattern]) => pattern.test(signature));
  if (refusal !== undefined) throw malformedInput(refusal[1]);
  const actual = utf16Of(signature) ?? encoding;
  if (signature.startsWith('efbbbf')) yield* from(3);
  else yield* actual === 'utf-8' ? from(0) : transcode(from(0), actual);
}
