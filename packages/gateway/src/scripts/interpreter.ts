import { type LuaEngine, type LuaWasmModule, load, type RedisHost, type ReplyValue } from 'lua-redis-wasm';
import { limits } from '../limits.ts';
import { type Reply, ReplyError } from '../resp/reply.ts';
import { RUN } from './lua/runner.ts';
import type { FlatReply } from './messages.ts';
import { installPrelude } from './prelude.ts';

/** The part of the WebAssembly instance that the library does not declare. */
interface Heap {
  readonly HEAPU8: Uint8Array;
  _alloc(bytes: number): number;
  _free_mem(address: number): void;
}

/** Larger than any free block of a new interpreter, and than what the allocator keeps after its last block. */
const PROBE_BYTES = 131_072;
/** The C stack ends where the heap starts. It grows towards the static data, and the runtime does not check it. */
const STACK_BYTES = 65_536;
/** The end of the stack, which must stay unused. It is larger than any frame. */
const UNUSED_STACK = Buffer.alloc(4096);

function bufferOf(binary: string): Buffer {
  return Buffer.from(binary, 'latin1');
}

function luaValueOf(reply: Reply): ReplyValue {
  if (typeof reply === 'string') return bufferOf(reply);
  if (typeof reply !== 'object' || reply === null) return reply;
  if (reply instanceof ReplyError) return { err: bufferOf(reply.message) };
  if (Array.isArray(reply)) return reply.map(luaValueOf);
  return 'text' in reply ? { ok: bufferOf(reply.text) } : null;
}

/**
 * Lua 5.1 in a WebAssembly instance of 64 MiB, without files or network. Each run starts from a copy of the initial
 * memory, so it inherits no settings of libraries and no garbage. After `run` has thrown, the instance is unusable.
 */
export class Interpreter {
  readonly #engine: LuaEngine;
  readonly #memory: Uint8Array;
  readonly #initialMemory: Uint8Array;
  readonly #stackEnd: Uint8Array;

  private constructor(module: LuaWasmModule, host: RedisHost) {
    const heap = (module as unknown as { exports: Heap }).exports;
    this.#stackEnd = heap.HEAPU8.subarray(heap._alloc(1) - STACK_BYTES).subarray(0, UNUSED_STACK.length);
    this.#engine = module.create(host);
    installPrelude(this.#engine, heap.HEAPU8);
    const top = heap._alloc(PROBE_BYTES);
    heap._free_mem(top);
    this.#memory = heap.HEAPU8;
    this.#initialMemory = heap.HEAPU8.slice(0, top + 2 * PROBE_BYTES);
  }

  static async create(runCommand: (words: string[]) => Reply): Promise<Interpreter> {
    const call = (words: Buffer[]): ReplyValue =>
      luaValueOf(runCommand(words.map((word) => word.toString('latin1'))));
    // A script can catch the error of the instruction limit, so the gateway limits its time instead.
    const module = await load({
      profile: 'redis-7.0',
      limits: { maxFuel: 2 ** 32 - 1, maxReplyBytes: limits.scriptResultBytes },
    });
    return new Interpreter(module, { redisCall: call, redisPcall: call, log: () => {} });
  }

  /** Returns the result of the prelude. Without a seed, it only compiles the script. */
  run(source: string, keys: readonly string[], args: readonly string[], seed?: number): FlatReply {
    this.#memory.set(this.#initialMemory);
    const result = this.#engine.evalWithArgs(
      RUN,
      keys.map(bufferOf),
      [...args, source, String(seed ?? '')].map(bufferOf),
    );
    if (!UNUSED_STACK.equals(this.#stackEnd)) throw new Error('C stack overflow');
    if (!Array.isArray(result)) throw new Error(String((result as { err?: Buffer } | null)?.err));
    return result.map((value) =>
      Buffer.isBuffer(value) ? value.toString('latin1') : (value as number | bigint),
    );
  }
}
