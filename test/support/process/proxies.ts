import { connect, createServer, type Server, type Socket } from 'node:net';
import { Xxh64 } from '@flotilla/base';
import { FrameKind, limits, openFrame, readHello } from '@flotilla/wire';

/**
 * TCP proxies that can delay or block traffic between two stores in one direction. Connections stay open, as
 * they do when a firewall drops packets.
 */

const HOST = '127.0.0.1';
const hasher = new Xxh64();

export class Proxies {
  readonly #blocked = new Set<string>();
  readonly #delaysMs = new Map<string, number>();
  readonly #pipes = new Set<Pipe>();
  readonly #servers: Server[] = [];

  /** Delays traffic from `from` to `to`. Call it before they connect. */
  delay(from: string, to: string, ms: number): void {
    this.#delaysMs.set(`${from}>${to}`, ms);
  }

  /** Starts a proxy for the store on local `port`. Returns the address for its peers to dial. */
  async open(store: string, port: number): Promise<string> {
    const server = createServer({ noDelay: true }, (outside) => this.#join(outside, store, port));
    this.#servers.push(server);
    await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
    const { port: own } = server.address() as { readonly port: number };
    return `${HOST}:${own}`;
  }

  /** Blocks traffic from `from` to `to`, regardless of which store opened the connection. */
  hold(from: string, to: string): void {
    this.#blocked.add(`${from}>${to}`);
  }

  /** Closes the connections between the stores on the `to` side. `from` notices only after `release`. */
  reset(from: string, to: string): void {
    for (const pipe of this.#pipes) if (pipe.name() === `${from}>${to}`) pipe.reset();
  }

  /** Unblocks all traffic and delivers the buffered data. */
  release(): void {
    this.#blocked.clear();
    for (const pipe of this.#pipes) {
      if (pipe.isReset) pipe.from.destroy();
      else pipe.flush();
    }
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const pipe of this.#pipes) pipe.to.destroy();
  }

  /** Timers of equal duration fire in order. */
  #forward(pipe: Pipe, chunk: Buffer): void {
    const delayMs = this.#delaysMs.get(pipe.name());
    if (delayMs === undefined) pipe.write(chunk);
    else setTimeout(() => pipe.write(chunk), delayMs);
  }

  #join(outside: Socket, store: string, port: number): void {
    const inside = connect({ port, host: HOST, noDelay: true });
    let dialler: string | undefined;
    let begin: Buffer | undefined = Buffer.alloc(0);
    const inward = new Pipe(outside, inside, () => `${dialler}>${store}`, this.#blocked);
    const outward = new Pipe(inside, outside, () => `${store}>${dialler}`, this.#blocked);
    outside.on('data', (chunk: Buffer) => {
      if (begin !== undefined) {
        begin = Buffer.concat([begin, chunk]);
        dialler = diallerOf(begin);
        if (dialler !== undefined) begin = undefined;
      }
      this.#forward(inward, chunk);
    });
    inside.on('data', (chunk: Buffer) => this.#forward(outward, chunk));
    for (const pipe of [inward, outward]) this.#pipes.add(pipe);
    const end = (): void => {
      for (const pipe of [inward, outward]) {
        this.#pipes.delete(pipe);
        pipe.to.destroy();
      }
    };
    for (const pipe of [inward, outward]) {
      pipe.to.on('error', end).on('close', () => {
        if (!pipe.isReset) end();
      });
    }
  }
}

/** One direction of one connection. */
class Pipe {
  readonly from: Socket;
  readonly to: Socket;
  /** For example `s1>s2`, once the dialler has identified itself. */
  readonly name: () => string;
  isReset = false;
  readonly #blocked: ReadonlySet<string>;
  #waiting: Buffer[] = [];

  constructor(from: Socket, to: Socket, name: () => string, held: ReadonlySet<string>) {
    this.from = from;
    this.to = to;
    this.name = name;
    this.#blocked = held;
  }

  reset(): void {
    this.isReset = true;
    this.to.destroy();
  }

  write(chunk: Buffer): void {
    this.#waiting.push(chunk);
    if (!this.isReset && !this.#blocked.has(this.name())) this.flush();
  }

  flush(): void {
    for (const chunk of this.#waiting.splice(0)) this.to.write(chunk);
  }
}

/**
 * Returns the sender of the hello that follows the WebSocket upgrade, or undefined while it is incomplete.
 */
function diallerOf(bytes: Buffer): string | undefined {
  if (bytes.includes('GET /client')) return 'a client';
  const head = bytes.indexOf('\r\n\r\n');
  const frame = bytes.subarray(head + 4);
  if (head < 0 || frame.length < 14) return undefined;
  const short = frame.readUInt8(1) & 0x7f;
  const [length, at] = short < 126 ? [short, 2] : [frame.readUInt16BE(2), 4];
  const mask = frame.subarray(at, at + 4);
  const body = frame
    .subarray(at + 4, at + 4 + length)
    .map((byte, index) => byte ^ (mask[index % 4] as number));
  if (body.length < length) return undefined;
  const { kind, body: hello } = openFrame(body, hasher, limits.peerFrameBytes);
  return kind === FrameKind.hello ? readHello(hello).storeId : undefined;
}
