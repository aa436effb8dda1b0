import { ELEMENT_BYTES, limits } from '../limits.ts';
import { splitInline } from './inline.ts';
import { ReplyError } from './reply.ts';

/** The name of a command and its arguments. */
export type Request = [string, ...string[]];

const CR = 0x0d;
const LF = 0x0a;
const DOLLAR = 0x24;
const STAR = 0x2a;
const ZERO = 0x30;
const EMPTY = Buffer.alloc(0);

function malformed(problem: string): ReplyError {
  return new ReplyError(`ERR Protocol error: ${problem}`);
}

/** Parses requests in linear time, however they are divided into chunks. A declared length allocates nothing. */
export class RequestParser {
  #buffer: Buffer = EMPTY;
  #start = 0;
  #end = 0;
  /** Bytes after the start that are known to contain no line feed. */
  #searched = 0;
  #words: string[] = [];
  #wordBytes = 0;
  #missingWords = 0;
  #bulkBytes: number | undefined;

  get unparsedBytes(): number {
    return this.#end - this.#start;
  }

  get heldBytes(): number {
    return this.#buffer.length + this.#wordBytes;
  }

  /** Whether it holds any part of a request. */
  get hasInput(): boolean {
    return this.unparsedBytes > 0 || this.#missingWords > 0;
  }

  push(chunk: Buffer): void {
    const kept = this.unparsedBytes;
    if (kept === 0) {
      this.#use(chunk, chunk.length);
      return;
    }
    if (this.#end + chunk.length > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(2 * kept + chunk.length);
      this.#use(larger, this.#buffer.copy(larger, 0, this.#start, this.#end));
    }
    this.#end += chunk.copy(this.#buffer, this.#end);
  }

  /** Returns the next complete request. After it has thrown a `ReplyError`, the parser cannot continue. */
  next(): Request | undefined {
    while (this.#missingWords === 0 ? this.#readHead() : this.#readBulk()) {
      if (this.#missingWords > 0 || this.#words.length === 0) continue;
      const request = this.#words as Request;
      this.#words = [];
      this.#wordBytes = 0;
      return request;
    }
    if (this.unparsedBytes === 0) this.#use(EMPTY, 0);
    return undefined;
  }

  #use(buffer: Buffer, end: number): void {
    this.#buffer = buffer;
    this.#start = 0;
    this.#end = end;
  }

  #readHead(): boolean {
    const lineFeed = this.#findLineFeed();
    if (lineFeed === undefined) return false;
    if (this.#buffer[this.#start] === STAR) {
      this.#missingWords = this.#length(lineFeed, 'multibulk');
      this.#checkArguments(limits.deleteRequestBytes / ELEMENT_BYTES);
    } else {
      const words = splitInline(this.#buffer.toString('latin1', this.#start, lineFeed));
      if (words === undefined) throw malformed('unbalanced quotes in request');
      // Otherwise a web page could send commands to a local gateway in the body of a request.
      if (/^(post|host:)$/i.test(words[0] ?? '')) throw malformed('this port does not serve HTTP');
      this.#words = words;
    }
    this.#start = lineFeed + 1;
    return true;
  }

  #readBulk(): boolean {
    const buffer = this.#buffer;
    if (this.#bulkBytes === undefined) {
      const lineFeed = this.#findLineFeed();
      if (lineFeed === undefined) return false;
      const first = buffer[this.#start] as number;
      if (first !== DOLLAR) throw malformed(`expected '$', got '${String.fromCharCode(first)}'`);
      this.#bulkBytes = this.#length(lineFeed, 'bulk');
      this.#checkSize(this.#wordBytes + this.#bulkBytes);
      this.#start = lineFeed + 1;
    }
    const end = this.#start + this.#bulkBytes;
    if (end + 2 > this.#end) return false;
    if (buffer[end] !== CR || buffer[end + 1] !== LF) throw malformed('expected CRLF after a bulk string');
    this.#words.push(buffer.toString('latin1', this.#start, end));
    this.#wordBytes += this.#bulkBytes + ELEMENT_BYTES;
    this.#missingWords--;
    this.#bulkBytes = undefined;
    this.#start = end + 2;
    return true;
  }

  /** The limits depend on the command, so the number of arguments is checked again once its name has arrived. */
  #checkSize(bytes: number): void {
    if (bytes <= limits.requestBytes && this.#missingWords < limits.arguments) return;
    const name = this.#words[0];
    const deletes = /^(del|unlink)$/i.test(name ?? '');
    const bytesMax = deletes ? limits.deleteRequestBytes : limits.requestBytes;
    if (bytes > bytesMax) throw malformed(`a request exceeds ${bytesMax} bytes`);
    if (name !== undefined && !deletes) this.#checkArguments(limits.arguments);
  }

  #checkArguments(limit: number): void {
    if (this.#words.length + this.#missingWords > limit)
      throw malformed(`a request has more than ${limit} arguments`);
  }

  #findLineFeed(): number | undefined {
    for (let at = this.#start + this.#searched; at < this.#end; at++) {
      if (at - this.#start === limits.lineBytes) throw malformed('too big inline request');
      if (this.#buffer[at] !== LF) continue;
      this.#searched = 0;
      return at;
    }
    this.#searched = this.unparsedBytes;
    return undefined;
  }

  #length(lineFeed: number, kind: string): number {
    let isValid = lineFeed > this.#start + 2 && this.#buffer[lineFeed - 1] === CR;
    let length = 0;
    for (let at = this.#start + 1; isValid && at < lineFeed - 1; at++) {
      const digit = (this.#buffer[at] as number) - ZERO;
      isValid = digit >= 0 && digit <= 9;
      length = 10 * length + digit;
    }
    if (!isValid) throw malformed(`invalid ${kind} length`);
    return length;
  }
}
