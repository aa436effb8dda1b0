import { isCount, UsageError, utf8Encode } from '@flotilla/base';
import type { MapMachine, ScanRange, State } from '../../api.ts';
import { dataHash, isContainer } from '../data-hash.ts';
import { checkSize } from '../errors.ts';
import { hasFeature } from '../features.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX, WRITE_BYTES_MAX } from '../limits.ts';
import { decodeValue, encodeValue } from '../value-codec.ts';
import { type Program, synchronous, type Versioning } from './program.ts';
import { checkRange } from './scan-range.ts';
import type { Transaction } from './transaction.ts';

export function mapProgram(machine: MapMachine<unknown, unknown> & Versioning): Program {
  return {
    kind: 'map',
    machine,
    load: () => {},
    apply: (transaction, command, context) =>
      synchronous('apply', machine.apply(new MapState(transaction, true), command, context)),
    view: (transaction) => new MapState(transaction, false),
    detach: (value) => value,
  };
}

/** Checks every argument, so that the state store throws only for faults of its own. */
class MapState implements State {
  readonly #transaction: Transaction;
  readonly #isWritable: boolean;
  #writtenBytes = 0;

  constructor(transaction: Transaction, isWritable: boolean) {
    this.#transaction = transaction;
    this.#isWritable = isWritable;
  }

  get(key: string): unknown {
    checkKey(key);
    const value = this.#transaction.get(key);
    return value === undefined ? undefined : decodeValue(value);
  }

  scan(range: ScanRange = {}): [string, unknown][] {
    const { format } = this.#transaction.versions;
    if (hasFeature(format, 'checkedScans')) checkRange(range, format);
    const { prefix, start, end, limit } = range;
    for (const bound of [prefix, start, end]) if (bound !== undefined) checkKey(bound);
    if (limit !== undefined && !isCount(limit))
      throw new UsageError('the limit of a scan must be a whole number, at least 0');
    return this.#transaction.scan(range).map(({ key, value }) => [key, decodeValue(value)]);
  }

  put(key: string, value: unknown): void {
    if (value === undefined) throw new UsageError('undefined cannot be stored: use null, or delete the key');
    const { format } = this.#transaction.versions;
    const encoded = encodeValue(value, format);
    checkSize('a value', encoded.length, VALUE_BYTES_MAX);
    this.#write(
      key,
      encoded,
      hasFeature(format, 'dataHashes') && isContainer(encoded) ? dataHash(encoded) : undefined,
    );
  }

  delete(key: string): void {
    this.#write(key, undefined);
  }

  #write(key: string, value: Uint8Array | undefined, hash?: number): void {
    if (!this.#isWritable)
      throw new UsageError('a read cannot change the state, and neither can validate: write in apply');
    checkKey(key);
    this.#writtenBytes += key.length + (value?.length ?? 0);
    checkSize("a command's write", this.#writtenBytes, WRITE_BYTES_MAX);
    this.#transaction.set(key, value, hash);
  }
}

function checkKey(key: string): void {
  if (typeof key !== 'string' || !key.isWellFormed())
    throw new UsageError('a key must be a string without lone surrogates');
  // A UTF-16 code unit takes at most three bytes.
  if (3 * key.length > KEY_BYTES_MAX) checkSize('a key', utf8Encode(key).length, KEY_BYTES_MAX);
}
