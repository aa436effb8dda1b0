import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { Running } from '../../../test/process/harness/running.ts';

/** A system to compare with Flotilla, if it is installed. */
export interface Peer {
  readonly name: string;
  /** Executable required on PATH; undefined for systems in this repository. */
  readonly program: string | undefined;
  /** Describes the setup and the client library. */
  readonly how: string;
  /** Guarantees of Flotilla that this setup lacks; empty if none. */
  readonly lacks: string;
  start(): Promise<RunningPeer>;
}

export interface RunningPeer {
  /** Server process IDs, for measuring CPU time. */
  readonly pids: readonly number[];
  put(key: Uint8Array, value: Uint8Array): Promise<unknown>;
  get(key: Uint8Array): Promise<unknown>;
  /** Returns a note to print at the end of the round. */
  remark?(): Promise<string>;
  stop(): Promise<void>;
}

export function isInstalled(program: string): boolean {
  // Servers are often installed in sbin, which may not be on PATH.
  const places = [...(process.env.PATH ?? '').split(delimiter), '/usr/sbin', '/sbin'];
  return places.some((place) => existsSync(join(place, program)));
}

const TICKS_PER_SECOND = 100;

/** Returns the CPU time used by all threads of a process, in ms. */
export function processorMs(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The process name may contain spaces and parentheses, so parse from the last parenthesis.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return ((Number(fields[11]) + Number(fields[12])) * 1000) / TICKS_PER_SECOND;
}

export async function stopAll(servers: readonly Running[]): Promise<void> {
  await Promise.all(servers.map((server) => server.stop()));
}

const TRIES = 200;
const TRY_MS = 50;

/** Retries while a cluster bootstraps. Throws the last error when the attempts are exhausted. */
export async function retryUntilReady(attempt: () => Promise<unknown>): Promise<void> {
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
