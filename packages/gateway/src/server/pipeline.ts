import { prepare, stepwiseForm } from '../commands/command.ts';
import { type Call, lookUp } from '../commands/table.ts';
import { failureReply, isServiceFailure, notRunReply, withinPipeline } from '../execution/failures.ts';
import type { Request, RequestParser } from '../resp/parser.ts';
import { type Reply, ReplyError, sizeOf, status } from '../resp/reply.ts';
import type { Batch } from './batch.ts';
import type { Session } from './session.ts';

const QUEUED = status('QUEUED');

/** Divides the requests of a connection into batches, and runs one batch at a time. */
export class Pipeline {
  readonly #session: Session;
  readonly #parser: RequestParser;
  /** A request that has to wait for the next batch. */
  #deferred: Request | undefined;
  /** A write may still be applied, so no later command may run. */
  #hasUnknownOutcome = false;

  constructor(session: Session, parser: RequestParser) {
    this.#session = session;
    this.#parser = parser;
  }

  get heldBytes(): number {
    return this.#deferred === undefined ? 0 : sizeOf(this.#deferred);
  }

  /** Fills an empty batch and waits for its replies. It stays empty if no complete request has arrived. */
  async run(batch: Batch): Promise<void> {
    const session = this.#session;
    while (!batch.isFull && !session.isEnding) {
      const request = this.#deferred ?? this.#parse(batch);
      this.#deferred = undefined;
      this.#hasUnknownOutcome ||= batch.hasUnknownOutcome;
      if (request === undefined) break;
      const bytes = sizeOf(request);
      try {
        if (this.#hasUnknownOutcome) throw notRunReply();
        const call = lookUp(request, session.shared.disabled);
        if (call instanceof ReplyError) throw call;
        if (!session.isLoggedIn && !('beforeAuth' in call.command)) await this.#logIn();
        const started = this.#start(call, bytes, batch);
        if (started === false) {
          this.#deferred = request;
          break;
        }
        batch.bytes += bytes;
        if (started !== true) batch.add(await started);
      } catch (error) {
        if (session.transaction.isOpen) session.transaction.hasFailed = true;
        batch.add(failureReply(error, false));
      }
    }
    if (batch.needsCommit) await batch.commit(session.login.executor);
    this.#hasUnknownOutcome ||= batch.hasUnknownOutcome;
    const { replies } = batch;
    const hasMore = this.#deferred !== undefined || this.#parser.hasInput;
    const followed = hasMore ? replies.length : replies.length - 1;
    for (let at = 0; at < followed; at++) replies[at] = withinPipeline(replies[at] as Reply);
    // The requests that have begun to arrive are refused first, because clients resend those without a reply.
    if (this.#hasUnknownOutcome && replies.length === 0 && !hasMore) session.isEnding = true;
    const { totals } = session.shared;
    totals.requests += replies.length;
    for (const reply of replies) if (isServiceFailure(reply)) totals.failures++;
  }

  #parse(batch: Batch): Request | undefined {
    try {
      return this.#parser.next();
    } catch (error) {
      batch.add(failureReply(error, false));
      this.#session.isEnding = true;
      return undefined;
    }
  }

  async #logIn(): Promise<void> {
    try {
      await this.#session.requireLogin();
    } catch (error) {
      // If this is MULTI and the cluster then recovers, the commands after it must not run one by one.
      if (!(error instanceof ReplyError && error.message.startsWith('NOAUTH'))) this.#session.isEnding = true;
      throw error;
    }
  }

  /** Returns whether the call has joined the batch, or the reply of a call that runs alone. */
  #start({ command, args }: Call, bytes: number, batch: Batch): boolean | Promise<Reply> {
    const session = this.#session;
    const queued = 'run' in command ? command.inMulti : command;
    if (session.transaction.isOpen && queued !== 'run') {
      if (queued === undefined) throw new ReplyError('ERR Command not allowed inside a transaction');
      session.transaction.queue(prepare(queued, args, session), bytes);
      batch.add(QUEUED);
      return true;
    }
    const form = stepwiseForm(command, args) ?? command;
    if ('run' in form) {
      // Earlier replies are sent first: the command may be slow, or change their protocol.
      if (batch.replies.length > 0) return false;
      return new Promise<Reply>((resolve) => resolve(form.run(session, args))).catch((error: unknown) =>
        failureReply(error, form.writes === true),
      );
    }
    batch.queue(prepare(form, args, session));
    return true;
  }
}
