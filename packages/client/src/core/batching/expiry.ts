import { quote, utf8Decode } from '@flotilla/base';
import { retryReasons } from '../failure.ts';
import { type Operation, outcomeOf } from '../operations/operation.ts';
import type { Lane } from '../routing/group.ts';
import type { DispatchContext } from './dispatch-context.ts';

/** Fails an operation whose deadline has passed, and says what it was waiting for. */
export function failExpired(dispatcher: DispatchContext, operation: Operation, lane: Lane | undefined): void {
  const retryReason = lane?.retryReason ?? operation.retryReason;
  const where =
    lane === undefined ? `shard ${operation.shard}` : `shard ${operation.shard}, group ${lane.group.gid}`;
  const outcome = outcomeOf(operation);
  const isUnavailable =
    retryReason?.kind === 'unreachable' ||
    retryReason?.kind === 'leaderless' ||
    retryReason?.kind === 'route';
  if (isUnavailable && outcome === 'not-applied') {
    const advice = 'see `flotilla status`, or increase the timeout';
    const stores = retryReason.kind === 'unreachable' ? ` (${dispatcher.links.describe()})` : '';
    dispatcher.fail(
      operation,
      'unavailable',
      `timed out waiting for ${where}: ${retryReason.text}${stores}; ${advice}`,
    );
    return;
  }
  const key =
    retryReason === retryReasons.locked && operation.isKeyed ? ` ${quote(utf8Decode(operation.key))}` : '';
  const why = `${retryReason?.text ?? 'the store did not respond in time'}${key}`;
  const outcomeText =
    outcome === 'unknown'
      ? 'it may or may not have been applied: read before you retry'
      : 'nothing was applied';
  dispatcher.fail(operation, 'deadline', `the deadline passed for ${where}: ${why}; ${outcomeText}`);
}
