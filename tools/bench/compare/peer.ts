import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { Running } from '../../../test/process/harness/running.ts';

/** A system that can be measured beside Flotilla, if it is installed. */
export interface Peer {
  readonly name: string;
  /** Program that has to be on PATH; undefined for ourselves. */
  readonly program: string | undefined;
  /** How it runs here, and through which client. */
  readonly how: string;
  /** What it does not promise in this run; empty if nothing is missing beside Flotilla. */
  readonly lacks: string;
  start(): Promise<RunningPeer>;
}

export interface RunningPeer {
  /** Servers, for their processor time. */
  readonly pids: readonly number[];
  put(key: Uint8Array, value: Uint8Array): Promise<unknown>;
  get(key: Uint8Array): Promise<unknown>;
  /** What else is to be said of this round, at its end. */
  remark?(): Promise<string>;
  stop(): Promise<void>;
}

export function isInstalled(program: string): boolean {
  // Servers often lie where only administrators look.
  const places = [...(process.env.PATH ?? '').split(delimiter), '/usr/sbin', '/sbin'];
  return places.some((place) => existsSync(join(place, program)));
}

const TICKS_PER_SECOND = 100;

/** Processor time that a process has used so far, with all its threads; ms. */
export function processorMs(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The name may hold blanks and brackets; what follows the last bracket is numbers.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return ((Number(fields[11]) + Number(fields[12])) * 1000) / TICKS_PER_SECOND;
}

export async function stopAll(servers: readonly Running[]): Promise<void> {
  await Promise.all(servers.map((server) => server.stop()));
}

const TRIES = 200;
const TRY_MS = 50;

/** Systems that found themselves refuse at first; the last refusal is told if they never stop. */
export async function untilItWorks(attempt: () => Promise<unknown>): Promise<void> {
  for (let left = TRIES; ; left--) {
    try {
      await attempt();
      return;
    } catch (error) {
      if (left === 0) throw error;
      await new Promise((resolve) => setTimeout(resolve, TRY_MS));
    }
  }
}
