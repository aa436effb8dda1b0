import { isUtf8 } from 'node:buffer';
import { Tokenizer, TokenType } from '@streamparser/json';
import { consulValueOf, hasConsulFlags, isConsulField } from './consul.ts';
import { LINE_BYTES_MAX } from './line-reader.ts';
import { type Chunks, peek } from './source.ts';

/** Recognizes a JSON map and a Consul export by reading ahead, at most as far as one record can reach. */

/**
 * What a JSON document appears to be. `maybe-map` may also be an object that wraps a list of records. `maybe-consul`
 * has Consul's fields, but its values may be meant as they are written.
 */
export type Finding = 'map' | 'maybe-map' | 'consul' | 'maybe-consul' | 'records';

/** An object with such a member is more likely a mistyped record than a map. */
const RECORD_FIELD = /^\s*(key|value)(_?hex)?\s*$/i;
const RECORD_FIELDS_MAX = 100;
const CONSUL_VALUES_SAMPLED = 100;
const SLICE_BYTES = 4_096;

/** Base64 that is unlikely to be a word, a number or a digest: it is padded, or it encodes text. */
function isEvidentBase64(decoded: Uint8Array): boolean {
  if (decoded.length % 3 !== 0) return true;
  return isUtf8(decoded) && !/[^\P{Cc}\t\r\n]/u.test(Buffer.from(decoded).toString());
}

class Sample {
  readonly #tokenizer = new Tokenizer();
  #bytes = 0;
  #depth = 0;
  #isArray: boolean | undefined;
  #previous: { readonly token: TokenType; readonly value: unknown } | undefined;
  /** The current member of the current record, and whether its value is an array. */
  #member = '';
  #isList = false;
  #mayBeMap = true;
  #members = 0;
  #hasRecordField = false;
  #hasListOfObjects = false;
  #mayBeConsul = true;
  #fields: Record<string, unknown> = {};
  #consul = { entries: 0, flagged: 0, values: 0, evident: 0 };

  constructor() {
    this.#tokenizer.onToken = ({ token, value }) => {
      this.#onToken(token, value);
      this.#previous = { token, value };
    };
  }

  /** Takes all input so far. Returns whether more input would change the finding. */
  needsMore(head: Buffer): boolean {
    while (this.#isUndecided() && this.#bytes < head.length) {
      // Fixed boundaries make the finding independent of the chunks.
      const slice = head.subarray(this.#bytes, this.#bytes - (this.#bytes % SLICE_BYTES) + SLICE_BYTES);
      this.#bytes += slice.length;
      try {
        this.#tokenizer.write(slice);
      } catch {
        // The reader reports the error, with its line.
        this.#mayBeMap = false;
        this.#bytes = Number.POSITIVE_INFINITY;
      }
    }
    return this.#isUndecided();
  }

  finding(): Finding {
    const isLong = this.#bytes > LINE_BYTES_MAX && this.#members > 1;
    if (this.#mayBeMap && (this.#depth === 0 || isLong)) {
      if (!this.#hasRecordField || (isLong && this.#members > RECORD_FIELDS_MAX))
        return this.#hasListOfObjects ? 'maybe-map' : 'map';
    }
    const { entries, flagged, values, evident } = this.#consul;
    if (!this.#mayBeConsul || entries === 0) return 'records';
    const isEncoded = this.#isArray && 2 * evident >= values;
    if (flagged === entries) return isEncoded ? 'consul' : 'maybe-consul';
    // Without flags, these are also ordinary records, whose values must not change.
    return flagged > 0 || (isEncoded && values > 0) ? 'maybe-consul' : 'records';
  }

  #isUndecided(): boolean {
    return this.#bytes <= LINE_BYTES_MAX && (this.#mayBeMap || this.#samplesConsul());
  }

  #samplesConsul(): boolean {
    const { entries, values } = this.#consul;
    // JSON Lines may come from a pipe that stays idle after any record.
    return this.#mayBeConsul && (this.#isArray ? values < CONSUL_VALUES_SAMPLED : entries === 0);
  }

  #onToken(token: TokenType, value: unknown): void {
    const opens = token === TokenType.LEFT_BRACE || token === TokenType.LEFT_BRACKET;
    const closes = token === TokenType.RIGHT_BRACE || token === TokenType.RIGHT_BRACKET;
    // A map is the only value of its file.
    if (this.#depth === 0 && (token !== TokenType.LEFT_BRACE || this.#previous !== undefined))
      this.#mayBeMap = false;
    this.#isArray ??= token === TokenType.LEFT_BRACKET;
    const recordDepth = this.#isArray ? 2 : 1;
    const name = token === TokenType.COLON ? String(this.#previous?.value) : undefined;
    if (this.#depth < recordDepth) {
      const isPunctuation = opens || closes || token === TokenType.COMMA;
      if (!isPunctuation && this.#samplesConsul()) this.#mayBeConsul = false;
    } else if (this.#depth > recordDepth) {
      const isInList = name !== undefined && this.#isList && this.#depth === 3;
      this.#hasListOfObjects ||= isInList;
      // A list of records inside an object, as in an etcd response.
      if (isInList && name === 'key') this.#mayBeMap = false;
    } else if (name !== undefined) this.#onName(name);
    else if (this.#previous?.token === TokenType.COLON) this.#onValue(token, opens ? {} : value);
    else if (closes) this.#onRecordEnd();
    // The first line of JSON Lines was not closed.
    else if (opens) this.#mayBeMap = false;
    this.#depth += Number(opens) - Number(closes);
  }

  #onName(name: string): void {
    this.#member = name;
    this.#members += 1;
    this.#hasRecordField ||= RECORD_FIELD.test(name);
    if (this.#samplesConsul()) this.#mayBeConsul = isConsulField(name);
  }

  #onValue(token: TokenType, value: unknown): void {
    this.#isList = token === TokenType.LEFT_BRACKET;
    if (this.#samplesConsul()) this.#fields[this.#member] = value;
  }

  #onRecordEnd(): void {
    if (this.#hasRecordField && this.#bytes <= LINE_BYTES_MAX) this.#mayBeMap = false;
    if (!this.#samplesConsul()) return;
    const value = consulValueOf(this.#fields);
    if (hasConsulFlags(this.#fields)) this.#consul.flagged += 1;
    this.#fields = {};
    if (value === undefined) this.#mayBeConsul = false;
    else this.#consul.entries += 1;
    if (!value?.length) return;
    this.#consul.values += 1;
    if (isEvidentBase64(value)) this.#consul.evident += 1;
  }
}

/** Returns the finding, and the whole input. */
export async function examineJson(chunks: Chunks): Promise<{ finding: Finding; input: Chunks }> {
  const sample = new Sample();
  const { from } = await peek(chunks, (head) => !sample.needsMore(head));
  return { finding: sample.finding(), input: from(0) };
}
