import type { Terminal } from '../output.ts';
import { Frame } from '../text/frame.ts';
import type { StatusInput } from '../text/status.ts';
import { topLines } from '../text/top.ts';

/** Polls the cluster status, and keeps polling through outages. */

export interface TopSource {
  readonly poll: () => Promise<StatusInput>;
  /** Sleeps for the refresh interval or until aborted. */
  readonly pause: () => Promise<void>;
  readonly signal: AbortSignal;
  /** Returns false once the output is closed. */
  readonly isOutputOpen: () => boolean;
}

/** Redraws a terminal, or passes each status to a callback. Rejects only if the first poll fails. */
export async function watchTop(
  source: TopSource,
  to: Terminal | ((status: StatusInput) => Promise<void>),
): Promise<void> {
  const { signal } = source;
  const frame = typeof to === 'function' ? undefined : new Frame(to);
  let last: StatusInput | undefined;
  try {
    while (!signal.aborted && source.isOutputOpen()) {
      let pollError = '';
      try {
        last = await source.poll();
        if (typeof to === 'function') await to(last);
      } catch (error) {
        if (signal.aborted) return;
        if (last === undefined) throw error;
        pollError = `no response from the cluster; showing stale data: ${(error as Error).message}`;
      }
      if (typeof to !== 'function') frame?.draw(topLines(last, to, pollError));
      await source.pause();
    }
  } finally {
    frame?.end();
  }
}
