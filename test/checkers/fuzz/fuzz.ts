import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Prng } from '@flotilla/base';
import { mutate } from './mutate.ts';

export interface Target {
  readonly name: string;
  /** The seed corpus of valid inputs. */
  readonly samples: readonly Uint8Array[];
  /**
   * Processes the input and throws if it exposes a bug. Otherwise returns a short outcome label without
   * input-specific values. A new label indicates a new code path.
   */
  readonly run: (input: Uint8Array) => string;
}

export interface FuzzResult {
  readonly rounds: number;
  readonly outcomes: number;
}

const CASES = join(import.meta.dirname, 'cases');
/** The CPU time limit per input: far more than a valid input needs on a slow machine. */
const CPU_MS_MAX = 1_000;
const POOL_MAX = 512;

/**
 * Runs a target on its samples and on mutations of them (see {@link mutate}). An input with a new outcome
 * joins the corpus and is mutated further. The seed determines the sequence of inputs; the time limit
 * determines only its length.
 */
export function fuzz(target: Target, options: { readonly seed: number; readonly ms: number }): FuzzResult {
  const random = new Prng(options.seed).fork(target.name);
  const pool: Uint8Array[] = [...target.samples];
  const outcomes = new Set<string>();
  const end = performance.now() + options.ms;
  let rounds = 0;
  for (; rounds < pool.length || performance.now() < end; rounds++) {
    const isSample = rounds < target.samples.length;
    const from = pool[isSample ? rounds : random.below(pool.length)] as Uint8Array;
    const input = isSample ? from : mutate(from, random, pool);
    const outcome = attempt(target, input);
    if (outcome instanceof Error) throw fail(target, input, outcome, options.seed);
    if (outcomes.has(outcome)) continue;
    outcomes.add(outcome);
    if (!isSample && pool.length < POOL_MAX) pool.push(input);
  }
  return { rounds, outcomes: outcomes.size };
}

/** Returns the saved regression inputs with their file names. */
export function regressionCases(target: Target): readonly (readonly [string, Uint8Array])[] {
  const prefix = `${target.name.replaceAll(' ', '-')}.`;
  return readdirSync(CASES)
    .filter((name) => name.startsWith(prefix))
    .map((name) => [name, Buffer.from(readFileSync(join(CASES, name), 'latin1').trim(), 'hex')] as const);
}

function attempt(target: Target, input: Uint8Array): string | Error {
  const before = process.threadCpuUsage();
  try {
    // Pass a copy, because the target may modify its input.
    const outcome = target.run(input.slice());
    const { user, system } = process.threadCpuUsage(before);
    const cpuMs = (user + system) / 1000;
    return cpuMs > CPU_MS_MAX ? new Error(`the input took ${Math.round(cpuMs)} ms of CPU time`) : outcome;
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

function fail(target: Target, input: Uint8Array, cause: Error, seed: number): Error {
  const small = shrink(target, input);
  const text = Buffer.from(small).toString('hex');
  const digest = createHash('sha256').update(small).digest('hex').slice(0, 8);
  const name = `${target.name.replaceAll(' ', '-')}.${digest}.hex`;
  mkdirSync(CASES, { recursive: true });
  writeFileSync(join(CASES, name), `${text}\n`);
  const path = `test/checkers/fuzz/cases/${name}`;
  const shown = text.length > 200 ? `${text.slice(0, 200)}…` : text;
  const message = `${target.name}: failed on ${small.length} bytes (seed ${seed}): ${shown}\nsaved as ${path}; commit it with the fix`;
  return new Error(`${message}\n${cause.stack}`, { cause });
}

/** Minimizes a failing input: removes chunks of decreasing size, then zeroes the bytes that do not matter. */
function shrink(target: Target, input: Uint8Array): Uint8Array {
  let best = input;
  const fails = (candidate: Uint8Array): boolean => attempt(target, candidate) instanceof Error;
  for (let size = best.length >> 1; size > 0; size >>= 1) {
    for (let at = 0; at + size <= best.length;) {
      const less = Buffer.concat([best.subarray(0, at), best.subarray(at + size)]);
      if (fails(less)) best = new Uint8Array(less);
      else at += size;
    }
  }
  for (let at = 0; at < best.length; at++) {
    if (best[at] === 0) continue;
    const simpler = best.slice();
    simpler[at] = 0;
    if (fails(simpler)) best = simpler;
  }
  return best;
}
