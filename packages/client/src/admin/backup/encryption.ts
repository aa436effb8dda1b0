import { createCipheriv, createDecipheriv, createHash, hkdfSync, randomBytes } from 'node:crypto';
import { equalBytes, startsWithBytes } from '@flotilla/base';
import { InvalidArgumentError } from '../../errors.ts';
import { BackupError, corruptFile } from './backup-error.ts';
import type { ArchiveStore, BackupStore } from './ports.ts';

/**
 * Authenticated encryption of the files of a backup store.
 *
 *   file:    header · chunks
 *   header:  "FLOTENC" · format u8 · key ID 8 bytes · salt 32 bytes · checksum 8 bytes
 *   chunk:   AES-256-GCM ciphertext · tag 16 bytes
 *
 * Each file has its own key, derived from the header and the file's name. The nonce is the number of the chunk. Only the
 * last chunk is shorter than `CHUNK_BYTES`, and it may be empty, so a file cannot end early unnoticed.
 */

export const ENCRYPTED_MAGIC = 'FLOTENC';
export const CHUNK_BYTES: number = 256 * 1024;

const MAGIC = Buffer.from(ENCRYPTED_MAGIC);
const FORMAT = 1;
const CIPHER = 'aes-256-gcm';
const KEY_BYTES = 32;
const KEY_ID_AT = MAGIC.length + 1;
const KEY_ID_BYTES = 8;
const SALT_BYTES = 32;
const CHECKSUM_AT = KEY_ID_AT + KEY_ID_BYTES + SALT_BYTES;
const HEADER_BYTES = CHECKSUM_AT + 8;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const JSON_START = Buffer.from('{');

type Chunks = AsyncIterable<Uint8Array>;

interface Key {
  readonly id: Buffer;
  readonly secret: Buffer;
}

function keyOf(secret: Uint8Array): Key {
  const id = Buffer.from(hkdfSync('sha256', secret, '', 'flotilla backup key ID', KEY_ID_BYTES));
  return { id, secret: Buffer.from(secret) };
}

function fileKeyOf({ secret }: Key, header: Uint8Array, name: string): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, header, `flotilla backup file\n${name}`, KEY_BYTES));
}

/** It adds no security, but keeps a corrupt header from being reported as a wrong key or a later format. */
function checksumOf(header: Uint8Array): Buffer {
  const hash = createHash('sha256').update(header.subarray(0, CHECKSUM_AT)).digest();
  return hash.subarray(0, HEADER_BYTES - CHECKSUM_AT);
}

function nonceOf(chunk: number): Buffer {
  const nonce = Buffer.alloc(NONCE_BYTES);
  nonce.writeBigUInt64BE(BigInt(chunk), NONCE_BYTES - 8);
  return nonce;
}

/** Yields pieces of the given sizes, and then the rest, even if it is empty. Each is valid until the next is requested. */
async function* piecesOf(data: Chunks, bytes: number, firstBytes: number = bytes): AsyncGenerator<Buffer> {
  const piece = Buffer.allocUnsafe(bytes);
  let wanted = firstBytes;
  let length = 0;
  for await (const chunk of data) {
    for (let at = 0; at < chunk.length;) {
      const part = chunk.subarray(at, at + wanted - length);
      piece.set(part, length);
      at += part.length;
      length += part.length;
      if (length < wanted) break;
      yield piece.subarray(0, length);
      wanted = bytes;
      length = 0;
    }
  }
  yield piece.subarray(0, length);
}

async function* encrypt(key: Key, name: string, data: Chunks): AsyncGenerator<Uint8Array> {
  const fields = Buffer.concat([MAGIC, Buffer.of(FORMAT), key.id, randomBytes(SALT_BYTES)]);
  const header = Buffer.concat([fields, checksumOf(fields)]);
  const fileKey = fileKeyOf(key, header, name);
  yield header;
  let count = 0;
  for await (const piece of piecesOf(data, CHUNK_BYTES)) {
    const cipher = createCipheriv(CIPHER, fileKey, nonceOf(count++));
    yield Buffer.concat([cipher.update(piece), cipher.final(), cipher.getAuthTag()]);
  }
}

export function encryptedBytes(plainBytes: number): number {
  return HEADER_BYTES + plainBytes + TAG_BYTES * (Math.floor(plainBytes / CHUNK_BYTES) + 1);
}

/** Checks a header, and returns the key that it names. */
function keyFor(keys: readonly Key[], name: string, header: Buffer): Key {
  if (!startsWithBytes(header, MAGIC)) {
    if (!name.endsWith('.json') || !startsWithBytes(header, JSON_START))
      throw corruptFile(name, 'it does not start like an encrypted file');
    throw new BackupError(
      'wrong-key',
      `the backup file ${name} is not encrypted. If the backup was taken without a key, omit the key. Otherwise the file has been replaced: do not use it`,
    );
  }
  if (!equalBytes(checksumOf(header), header.subarray(CHECKSUM_AT)))
    throw corruptFile(name, 'the checksum of its header does not match');
  if (header[MAGIC.length] !== FORMAT) {
    throw new BackupError(
      'newer-format',
      `the backup file ${name} has encryption format ${header[MAGIC.length]}, and this version reads format ${FORMAT}: upgrade Flotilla`,
    );
  }
  const id = header.subarray(KEY_ID_AT, KEY_ID_AT + KEY_ID_BYTES);
  const key = keys.find((each) => equalBytes(each.id, id));
  if (key !== undefined) return key;
  const given = keys.map((each) => each.id.toString('hex')).join(', ');
  throw new BackupError(
    'wrong-key',
    `the backup file ${name} is encrypted with another key (ID ${id.toString('hex')}; given: ${given}): use the key that it was written with`,
  );
}

async function* decrypt(keys: readonly Key[], name: string, data: Chunks): AsyncGenerator<Uint8Array> {
  let fileKey: Buffer | undefined;
  let count = 0;
  for await (const piece of piecesOf(data, CHUNK_BYTES + TAG_BYTES, HEADER_BYTES)) {
    if (fileKey === undefined) {
      fileKey = fileKeyOf(keyFor(keys, name, piece), piece, name);
      continue;
    }
    if (piece.length < TAG_BYTES) throw corruptFile(name, 'it is truncated');
    const decipher = createDecipheriv(CIPHER, fileKey, nonceOf(count++), { authTagLength: TAG_BYTES });
    decipher.setAuthTag(piece.subarray(-TAG_BYTES));
    const plain = decipher.update(piece.subarray(0, -TAG_BYTES));
    try {
      decipher.final();
    } catch {
      throw corruptFile(name, 'it was changed, truncated or renamed after it was encrypted');
    }
    if (plain.length > 0) yield plain;
  }
}

/**
 * Returns a store that encrypts the files of `store`. Each key is 32 random bytes. The first key encrypts, and any of them
 * decrypts. A read fails with a `BackupError` if the file was changed, truncated or renamed, or is not encrypted. An
 * `ArchiveStore` keeps its other methods.
 */
export function encryptedBackupStore<Store extends BackupStore>(
  store: Store,
  keys: readonly Uint8Array[],
): BackupStore & Pick<Store, keyof ArchiveStore & keyof Store> {
  const isKey = (key: unknown): boolean => key instanceof Uint8Array && key.length === KEY_BYTES;
  const known = Array.isArray(keys) && keys.every(isKey) ? keys.map(keyOf) : [];
  const [current] = known;
  if (current === undefined)
    throw new InvalidArgumentError(
      `pass an array of encryption keys, each a Uint8Array of ${KEY_BYTES} random bytes`,
    );
  const archive: Partial<ArchiveStore> = store;
  return {
    directories: archive.directories?.bind(store),
    files: archive.files?.bind(store),
    delete: archive.delete?.bind(store),
    deleteDirectory: archive.deleteDirectory?.bind(store),
    isReplica: archive.isReplica?.bind(store),
    write: (name, data) => store.write(name, encrypt(current, name, data)),
    read: (name) => decrypt(known, name, store.read(name)),
    async hasOldKey(name) {
      for await (const header of piecesOf(store.read(name), HEADER_BYTES))
        return keyFor(known, name, header) !== current;
      return false;
    },
  } as BackupStore as Store;
}
