import { Op } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { partsByShard, type TransactionRequest } from './parts.ts';
import { Step } from './step.ts';

/** A reservation that arrives later is of no use. */
const TIMEOUT_MS = 1_000;

/**
 * Asks the leaders to hold back writes to the keys that a starved transaction is about to read again. Calls `done` when
 * the writes that they had already accepted are applied. It is best effort, so failures are ignored.
 */
export function reserveReads(core: ClientCore, request: TransactionRequest, done: () => void): void {
  const parts = partsByShard(core, { ...request, writes: [] });
  const deadlineMs = core.deadlineMs(TIMEOUT_MS);
  let left = parts.length + 1;
  const settled = (): void => {
    if (--left === 0) done();
  };
  for (const part of parts)
    core.submit(
      new Step(part.shard, { op: Op.reserve, priority: request.priority, part }, deadlineMs, settled),
    );
  settled();
}
