import { randomInt } from 'node:crypto';
import type { Entry, WorkingSet } from '../execution/working-set.ts';
import { limits } from '../limits.ts';
import { type Reply, ReplyError, sizeOf, status } from '../resp/reply.ts';
import type { Shared } from '../server/session.ts';
import type { FlatReply, Job, Outcome, ScriptCall } from './messages.ts';
import { PageReader } from './pages.ts';

export interface Script {
  readonly sha: string;
  readonly source: string;
}

function replyOf(flat: FlatReply): Reply {
  let at = 0;
  const next = (): Reply => {
    const type = flat[at++];
    const value = flat[at++] ?? null;
    if (type === '*') return Array.from({ length: Number(value) }, next);
    if (type === '-') return new ReplyError(String(value));
    if (type === '+') return status(String(value).replaceAll(/[\r\n]/g, ' '));
    return type === '_' ? null : value;
  };
  return next();
}

/** One request to compile or call a script. It lasts through all attempts to commit. */
export class Invocation {
  /** Whether a run has shown that the script compiles. */
  isValid = false;
  readonly #shared: Shared;
  readonly #owner: string;
  /** Each run gets the same random numbers, so that it names the same keys. */
  readonly #seed = randomInt(2 ** 31);
  /** A script that has exceeded a limit does not run again. */
  #excess: ReplyError | undefined;

  constructor(shared: Shared, owner: string) {
    this.#shared = shared;
    this.#owner = owner;
  }

  async compile({ sha, source }: Script, data: WorkingSet): Promise<Reply> {
    const outcome = await this.#run({ owner: this.#owner, source }, data);
    return outcome instanceof ReplyError ? outcome : sha;
  }

  /** Changes `data` only if the script returns. Throws if it exceeds a limit, which fails its commit. */
  async call(
    { sha, source }: Script,
    request: Pick<ScriptCall, 'keys' | 'args' | 'isReadOnly' | 'database'>,
    data: WorkingSet,
    declared: readonly string[],
  ): Promise<Reply> {
    const entries = new Map<string, Entry>();
    const { cursors, disabled } = this.#shared;
    const reader = new PageReader(data, cursors, this.#owner);
    const call = { ...request, entries, pages: reader.pages, disabled, now: data.now, seed: this.#seed };
    for (let keys = declared; ;) {
      for (const key of keys) entries.set(key, data.entries.get(key) as Entry);
      const outcome = await this.#run({ owner: this.#owner, source, call }, data);
      if (outcome instanceof ReplyError) return outcome;
      if (outcome.kind === 'raised') {
        const place = outcome.line > 0 ? `, on @user_script:${outcome.line}.` : '';
        return new ReplyError(`${outcome.message} script: ${sha}${place}`);
      }
      if (outcome.kind === 'returned') {
        for (const [key, { value, keepsExpiry, expiresAt, exactAt }] of outcome.changes) {
          if (value === undefined) data.delete(key);
          else data.set(key, value, keepsExpiry ? undefined : expiresAt, exactAt);
        }
        const reply = replyOf(outcome.reply);
        data.scripts.replyBytes += sizeOf(reply);
        return reply;
      }
      keys = outcome.missing;
      const cold = keys.filter((key) => entries.has(key));
      // Asking for these values makes the operation void, so its reply does not matter.
      for (const key of cold) data.get(key);
      if (cold.length > 0) return null;
      const room = limits.transactionKeys - entries.size - keys.length;
      if (room < 0) throw this.#exceed(`uses more than ${limits.transactionKeys} keys`);
      keys = [...keys, ...reader.readAhead(keys, room)];
      await data.fetch(keys);
      for (const page of outcome.pages)
        if (!(await reader.read(page)))
          throw this.#exceed(
            `examines more than ${limits.transactionKeys} keys with KEYS or SCAN; use a pattern with a longer prefix, or one SCAN per call`,
          );
    }
  }

  async #run(
    job: Job,
    data: WorkingSet,
  ): Promise<Exclude<Outcome, { kind: 'invalid' | 'exceeded' }> | ReplyError> {
    if (this.#excess !== undefined) throw this.#excess;
    if (job.source.length > limits.scriptBytes)
      throw this.#exceed(`has more than ${limits.scriptBytes} bytes`);
    const { scriptMs } = this.#shared.workers;
    const { scripts } = data;
    // Other commands of the commit may have used the time, so the script can still succeed alone.
    if (scripts.ms > scriptMs)
      throw new ReplyError(
        `ERR the scripts of this command ran for more than ${scriptMs} ms in all: nothing was applied`,
      );
    const { outcome, ms } = await this.#shared.workers.run(job);
    scripts.ms += ms;
    switch (outcome.kind) {
      case 'exceeded':
        // The cause may be a cold value that counted as empty, and a terminated worker cannot name it.
        for (const key of job.call?.entries.keys() ?? []) data.get(key);
        if (data.wanted.size > 0) return new ReplyError('ERR the script must run again');
        throw this.#exceed(outcome.message);
      case 'invalid':
        return new ReplyError(outcome.message);
      default:
        this.isValid = true;
        return outcome;
    }
  }

  #exceed(problem: string): ReplyError {
    this.#excess = new ReplyError(`ERR the script ${problem}: nothing was applied`);
    return this.#excess;
  }
}
