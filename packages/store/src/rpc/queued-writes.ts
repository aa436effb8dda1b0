import { DecodeError, Reader, Writer } from '@flotilla/base';
import {
  BatchStatus,
  beginEntry,
  beginResults,
  type Command,
  checkCommandCount,
  ENTRY_BYTES_MAX,
  type EntryBody,
  emptyCommand,
  endResults,
  readBatchHead,
  readBatchReply,
  readCommand,
  readEntryHead,
  type Urgency,
  urgencyOf,
  writeNotReady,
} from '@flotilla/wire';
import type { Account } from '../admission/accounts.ts';
import { COMMAND_WEIGHT, type Rejection, type WriteRequest } from '../admission/request.ts';
import type { ReplyTarget } from './write-batch.ts';

const scratch: Command = emptyCommand();

interface Outline {
  /** The offset of each command, and of the end. */
  readonly offsets: readonly number[];
  /** `normal` unless all commands have the same. */
  readonly urgency: Urgency;
}

/** Finds the commands of a batch. Returns undefined if it is malformed. */
export function outlineOf(entry: Uint8Array): Outline | undefined {
  if (entry.length > ENTRY_BYTES_MAX) return undefined;
  try {
    const { count, bodyAt } = readEntryHead(entry);
    const from = new Reader(entry, bodyAt);
    readBatchHead(from);
    checkCommandCount(count, from);
    const offsets = [from.at];
    let urgency: Urgency = 'normal';
    while (offsets.length <= count) {
      readCommand(from, scratch);
      const own = urgencyOf(scratch);
      urgency = offsets.length === 1 || own === urgency ? own : 'normal';
      offsets.push(from.at);
    }
    from.expectEnd();
    return { offsets, urgency };
  } catch (cause) {
    if (cause instanceof DecodeError) return undefined;
    throw cause;
  }
}

interface Options extends Outline {
  readonly entry: Uint8Array;
  readonly request: number;
  readonly account: Account;
  readonly deadlineMs: number;
  readonly partCommandsMax: number;
  readonly connection: ReplyTarget;
  /** Each of these writes one reply to the target. */
  readonly propose: (entry: Uint8Array, target: ReplyTarget) => void;
  readonly reject: (rejection: Rejection, target: ReplyTarget) => void;
}

/** Consecutive commands that are proposed as one entry. */
interface Part {
  readonly count: number;
  readonly replies: Writer;
  status: BatchStatus | undefined;
  results: Uint8Array | undefined;
}

/**
 * A batch of writes that waits for its group's window. It is proposed in parts, so that other clients' entries need not
 * wait for all of it. The client receives one reply, and retries the commands of any part that was not proposed.
 */
export class QueuedWrites implements WriteRequest {
  readonly account: Account;
  readonly bytes: number;
  readonly deadlineMs: number;
  readonly urgency: Urgency;
  readonly #options: Options;
  readonly #count: number;
  readonly #parts: Part[] = [];
  /** The first command that is in no part. */
  #next = 0;
  #unanswered = 0;
  /** No part may follow one that has failed, which keeps the commands in order. */
  #hasFailed = false;

  constructor(options: Options) {
    this.#options = options;
    this.account = options.account;
    this.bytes = options.entry.length;
    this.deadlineMs = options.deadlineMs;
    this.urgency = options.urgency;
    this.#count = options.offsets.length - 1;
  }

  get isDone(): boolean {
    return this.#next === this.#count;
  }

  propose(weightMax: number): number {
    if (this.#hasFailed) {
      this.#skipRest().replied();
      return 0;
    }
    const from = this.#next;
    let to = from + 1;
    const end = Math.min(this.#count, from + this.#options.partCommandsMax);
    while (to < end && this.#weightOf(from, to + 1) <= weightMax) to++;
    this.#options.propose(this.#entryOf(from, to), this.#addPart(to));
    return this.#weightOf(from, to);
  }

  reject(rejection: Rejection): void {
    this.#options.reject(rejection, this.#skipRest());
  }

  #skipRest(): ReplyTarget {
    const bytes = this.bytes - (this.#options.offsets[this.#next] as number);
    this.account.user.limiter?.refund(this.#count - this.#next, bytes);
    return this.#addPart(this.#count);
  }

  #weightOf(from: number, to: number): number {
    const { offsets } = this.#options;
    return (offsets[to] as number) - (offsets[from] as number) + COMMAND_WEIGHT * (to - from);
  }

  #entryOf(from: number, to: number): Uint8Array {
    const { entry, offsets } = this.#options;
    if (to - from === this.#count) return entry;
    const { kind, format, bodyAt } = readEntryHead(entry);
    const commands = entry.subarray(offsets[from], offsets[to]);
    const out = new Writer((offsets[0] as number) + commands.length);
    beginEntry(out, kind as EntryBody, to - from, format);
    out.raw(entry.subarray(bodyAt, offsets[0]));
    out.raw(commands);
    return out.take();
  }

  #addPart(to: number): ReplyTarget {
    const count = to - this.#next;
    this.#next = to;
    if (count === this.#count) return this.#options.connection;
    const part: Part = { count, replies: new Writer(64), status: undefined, results: undefined };
    this.#parts.push(part);
    this.#unanswered++;
    return { replies: part.replies, replied: () => this.#answered(part) };
  }

  #answered(part: Part): void {
    if (part.replies.length > 0) {
      const reply = readBatchReply(new Reader(bytesOf(part)), (results) => new Reader(results));
      part.status = reply.status;
      if (reply.status === BatchStatus.results) part.results = reply.results.bytes;
    }
    this.#hasFailed ||= part.results === undefined;
    if (--this.#unanswered === 0 && this.isDone) this.#reply();
  }

  /** A status of the whole batch other than `unknown` promises that nothing was applied. */
  #reply(): void {
    const { connection, request } = this.#options;
    const { replies } = connection;
    const parts = this.#parts;
    const lost = parts.find(({ status }) => status === BatchStatus.unknown);
    if (lost !== undefined || parts.every(({ results }) => results === undefined)) {
      replies.raw(bytesOf(lost ?? (parts[0] as Part)));
    } else {
      const lengthAt = beginResults(replies, request);
      for (const { results, count } of parts) {
        if (results !== undefined) replies.raw(results);
        else for (let at = 0; at < count; at++) writeNotReady(replies, 'deferred');
      }
      endResults(replies, lengthAt);
    }
    connection.replied();
  }
}

function bytesOf({ replies }: Part): Uint8Array {
  return replies.bytes.subarray(0, replies.length);
}
