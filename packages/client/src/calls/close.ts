import type { ClientCore } from '../core/index.ts';
import { InvalidArgumentError } from '../errors.ts';
import { KeySpace } from '../key-space.ts';
import { checkOptions, type OptionRules } from '../options/check.ts';
import { callOptions } from '../options/rules.ts';
import { timeoutOf, watchSignal } from '../promise-operations.ts';
import { afterDrainDelays } from './pending.ts';
import type { Scope } from './scope.ts';

/** The options of `close`. */
export interface CloseOptions {
  /** Refuses new calls, waits for the pending ones, and then releases the client's locks, leases and registrations. */
  readonly drain?: boolean;
  /** The longest time that a drain takes, in ms. The client then closes as without `drain`. Default: the `timeout` of `connect`. */
  readonly timeout?: number;
  /** Ends a drain, like its timeout. */
  readonly signal?: AbortSignal;
}

const closeRules: OptionRules<CloseOptions> = {
  options: { drain: 'boolean', ...callOptions },
  suggest: () => 'use { drain: true }, or () => db.close() as a listener',
};

export async function close({ core, keys }: Scope, options: CloseOptions): Promise<void> {
  if (keys !== KeySpace.root)
    throw new InvalidArgumentError(
      'a namespace cannot be closed, because it shares its client: close the Db that connect returned',
    );
  checkOptions('close', options, closeRules);
  if (options.drain === true) return drain(core, timeoutOf(options), options.signal);
  if (options.drain === undefined && (options.timeout ?? options.signal) !== undefined)
    throw new InvalidArgumentError('timeout and signal limit a drain: add drain: true, or omit them');
  core.close();
}

/** Leases are released last, because a pending write may depend on one. After the timeout they are left to expire. */
function drain(
  core: ClientCore,
  timeoutMs: number | undefined,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { work, ports } = core;
  return new Promise((resolve) => {
    let hasEnded = false;
    const end = (): void => {
      hasEnded = true;
      unwatch();
      ignoreClose();
      ports.timers.clear(limit);
      core.close();
      resolve();
    };
    const advance = (): void => {
      if (work.isIdle) for (const holding of [...work.holdings]) holding.release().catch(() => {});
      // The next turn lets the callers see their results while they still hold their leases.
      if (work.isIdle) end();
      else work.onIdle(() => ports.timers.soon(advance));
    };
    const unwatch = watchSignal(signal, { giveUp: end });
    const ignoreClose = core.onClosed(end);
    const limitMs = timeoutMs ?? core.settings.timeoutMs;
    const limit = ports.timers.set(limitMs, end);
    if (signal?.aborted === true) return end();
    afterDrainDelays(core, limitMs, () => {
      if (hasEnded) return;
      work.startDrain();
      advance();
    });
  });
}
