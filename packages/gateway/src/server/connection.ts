import type { Socket } from 'node:net';
import { limits } from '../limits.ts';
import { RequestParser } from '../resp/parser.ts';
import { encodeReply, type Reply } from '../resp/reply.ts';
import { Batch } from './batch.ts';
import type { Holder } from './buffer-budget.ts';
import { Pipeline } from './pipeline.ts';
import { Session, type Shared } from './session.ts';

const WRITE_BYTES = 65_536;
/** Closing a socket with unread input resets it, which can discard the last replies. */
const LINGER_MS = 1000;

/** Moves requests and replies between a socket and its pipeline, with backpressure. */
export class Connection implements Holder {
  readonly #socket: Socket;
  readonly #session: Session;
  readonly #parser = new RequestParser();
  readonly #pipeline: Pipeline;
  #batch: Batch | undefined;
  #wake: (() => void) | undefined;

  constructor(socket: Socket, shared: Shared) {
    const closed = new AbortController();
    this.#socket = socket;
    this.#session = new Session(shared, closed.signal, `${socket.remoteAddress}:${socket.remotePort}`, () =>
      this.end(),
    );
    this.#pipeline = new Pipeline(this.#session, this.#parser);
    socket.allowHalfOpen = true;
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('end', () => this.#wake?.());
    socket.on('drain', () => this.#wake?.());
    socket.on('close', () => {
      shared.budget.remove(this);
      closed.abort();
      this.end();
    });
  }

  /** Runs until the connection ends. */
  async serve(): Promise<void> {
    const socket = this.#socket;
    try {
      while (!this.#session.isEnding) {
        // Created first, so that input that arrives meanwhile is not missed.
        const event = this.#nextEvent();
        const hasAllInput = socket.readableEnded;
        if (await this.#serveBatch()) continue;
        if (hasAllInput || this.#session.isEnding) break;
        socket.resume();
        await event;
      }
    } finally {
      this.#session.isEnding = true;
      this.#session.reset();
      socket.resume().end(() => setTimeout(() => socket.destroy(), LINGER_MS).unref());
    }
  }

  /** Answers the commands that have started, and then closes. */
  end(): void {
    this.#session.isEnding = true;
    this.#wake?.();
  }

  evict(): void {
    this.#session.shared.warn(
      `closed a connection from ${this.#socket.remoteAddress}: the buffers are full, and it held the most requests and unread replies`,
    );
    this.#socket.destroy();
    this.end();
  }

  #receive(chunk: Buffer): void {
    if (this.#session.isEnding) return;
    this.#parser.push(chunk);
    if (this.#parser.unparsedBytes >= limits.readAheadBytes && !this.#socket.writableNeedDrain)
      this.#socket.pause();
    this.#account();
    this.#wake?.();
  }

  /** Returns false if there was no complete request. */
  async #serveBatch(): Promise<boolean> {
    const batch = new Batch(() => this.#account());
    this.#batch = batch;
    await this.#pipeline.run(batch);
    await this.#send(batch.replies);
    this.#batch = undefined;
    this.#account();
    return batch.replies.length > 0;
  }

  async #send(replies: readonly Reply[]): Promise<void> {
    const socket = this.#socket;
    let text = '';
    for (let at = 0; at < replies.length && !socket.destroyed; at++) {
      text += encodeReply(replies[at] as Reply, this.#session.protocol);
      if (text.length < WRITE_BYTES && at < replies.length - 1) continue;
      socket.write(text, 'latin1');
      text = '';
      while (socket.writableNeedDrain) {
        // Some clients send a whole pipeline before they read. Pausing them too would be a deadlock.
        socket.resume();
        await this.#nextEvent();
      }
    }
  }

  #nextEvent(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  #account(): void {
    if (this.#socket.destroyed) return;
    const { shared, transaction } = this.#session;
    const waiting = this.#parser.heldBytes + this.#pipeline.heldBytes + transaction.bytes;
    shared.budget.update(this, waiting + (this.#batch?.bytes ?? 0));
  }
}
