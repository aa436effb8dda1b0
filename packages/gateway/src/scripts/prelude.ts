import type { LuaEngine } from 'lua-redis-wasm';
import { ARGUMENTS } from './lua/arguments.ts';
import { INTEGERS } from './lua/integers.ts';
import { RANDOM } from './lua/random.ts';
import { REDIS } from './lua/redis.ts';
import { REPEAT } from './lua/repeat.ts';
import { RUNNER } from './lua/runner.ts';
import { SERIALIZERS } from './lua/serializers.ts';
import { STRUCT } from './lua/struct.ts';

/** One chunk, so each part sees the local variables of those before it. */
const PRELUDE = [ARGUMENTS, INTEGERS, RANDOM, REPEAT, STRUCT, SERIALIZERS, REDIS, RUNNER].join('');
const CHANGED_TABLES = ['_G', 'getmetatable(_G)', 'redis', 'string', 'math', 'struct', 'cjson', 'cmsgpack'];
/** The offset of the field `readonly` in the runtime's `struct Table`. */
const READONLY_AT = 8;

/**
 * Replaces the functions of a new interpreter that differ from those of Redis. It changes the global tables themselves,
 * so that no script can reach an original. The runtime has no call that makes them writable.
 */
export function installPrelude(engine: LuaEngine, memory: Uint8Array): void {
  const flags = CHANGED_TABLES.map(
    (table) => (engine.eval(`return tonumber(tostring(${table}):match('0x%x+'))`) as number) + READONLY_AT,
  );
  if (flags.some((at) => memory[at] !== 1)) throw new Error('the Lua runtime has an unknown table layout');
  for (const at of flags) memory[at] = 0;
  // The chunk has a name of its own, so that its lines are not taken for those of a script.
  const failure = engine.eval(`assert(loadstring([==[${PRELUDE}]==], '=gateway'))() collectgarbage()`);
  if (failure !== null)
    throw new Error(`the Lua prelude failed: ${String((failure as { err: Buffer }).err)}`);
  for (const at of flags) memory[at] = 1;
}
