import { Executor } from '../execution/executor.ts';
import type { ValueBudget } from '../execution/value-budget.ts';
import { ScriptCache } from '../scripts/script-cache.ts';
import { ClientPool, type Connect } from './client-pool.ts';

/** What the Redis connections of one credential share. */
export interface RedisState {
  readonly executor: Executor;
  readonly scripts: ScriptCache;
}

export function redisPool(
  connect: Connect,
  timeoutMs: number,
  budget: ValueBudget,
  prefix?: string,
): ClientPool<RedisState> {
  return new ClientPool(connect, (db) => ({
    executor: new Executor(prefix === undefined ? db : db.namespace(prefix), timeoutMs, budget),
    scripts: new ScriptCache(),
  }));
}
