import { connect, type Socket } from 'node:net';
import { HOST } from '../../support/process/redis.ts';

/** A reply with its type marker: `+OK`, `:1`, `$text`, `_`, or an aggregate such as `['*', ':1']`. */
export type RawReply = string | RawReply[];
export type Words = string | readonly string[];

export function encode(command: Words): string {
  const words = typeof command === 'string' ? command.split(' ') : command;
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}

/** A client that preserves the types of replies, and shares no code with the gateway. */
export class RespClient implements Disposable {
  readonly socket: Socket;
  readonly #chunks: AsyncIterator<string>;
  #input = '';

  constructor(target: number | Socket) {
    this.socket = typeof target === 'number' ? connect({ host: HOST, port: target, noDelay: true }) : target;
    this.socket.setEncoding('latin1').on('error', () => {});
    this.#chunks = this.socket[Symbol.asyncIterator]();
  }

  /** Sends a pipeline, and reads only when all of it is written. */
  async send(...commands: readonly Words[]): Promise<RawReply[]> {
    await new Promise((resolve) => this.socket.write(commands.map(encode).join(''), 'latin1', resolve));
    const replies: RawReply[] = [];
    while (replies.length < commands.length) replies.push(await this.read());
    return replies;
  }

  async call(command: Words): Promise<RawReply> {
    return (await this.send(command))[0] as RawReply;
  }

  async read(): Promise<RawReply> {
    while (!this.#input.includes('\r\n')) await this.#fill();
    const line = this.#take(this.#input.indexOf('\r\n'));
    const type = line.charAt(0);
    const length = Number(line.slice(1));
    if (!'$=*%'.includes(type)) return line;
    if (length < 0) return `null${type}`;
    if ('$='.includes(type)) {
      while (this.#input.length < length + 2) await this.#fill();
      return type + this.#take(length);
    }
    const elements: RawReply[] = [type];
    while (elements.length <= (type === '%' ? 2 * length : length)) elements.push(await this.read());
    return elements;
  }

  /** Returns the keys of a whole scan. */
  async scan(...options: string[]): Promise<RawReply[]> {
    const keys: RawReply[] = [];
    let cursor = '$0';
    do {
      const reply = await this.call(['SCAN', cursor.slice(1), ...options]);
      if (typeof reply === 'string') throw new Error(reply);
      cursor = reply[1] as string;
      keys.push(...(reply[2] as RawReply[]).slice(1));
    } while (cursor !== '$0');
    return keys;
  }

  [Symbol.dispose](): void {
    this.socket.destroy();
  }

  #take(length: number): string {
    const text = this.#input.slice(0, length);
    this.#input = this.#input.slice(length + 2);
    return text;
  }

  async #fill(): Promise<void> {
    const { done, value } = await this.#chunks.next();
    if (done) throw new Error('the connection is closed');
    this.#input += value;
  }
}
