import type { ClusterStatus } from '@flotilla/client';
import type { Terminal } from '../../framework/output.ts';
import { type PollSource, polls } from '../../framework/poll.ts';
import { Frame } from '../../framework/text/frame.ts';
import { topLines } from './top-text.ts';

/** Polls the cluster status, and keeps polling through outages. */

export interface TopSource extends PollSource<ClusterStatus> {
  readonly intervalMs: number;
  /** Returns false once the output is closed. */
  readonly isOutputOpen: () => boolean;
}

/** Redraws a terminal, or passes each status to a callback. Rejects only if the first poll fails. */
export async function watchTop(
  source: TopSource,
  to: Terminal | ((status: ClusterStatus) => Promise<void>),
): Promise<void> {
  const frame = typeof to === 'function' ? undefined : new Frame(to);
  let hasStatus = false;
  try {
    for await (const { value, error } of polls(source, source.intervalMs, () => hasStatus)) {
      hasStatus = true;
      const pollError = error ? `no response from the cluster; showing stale data: ${error.message}` : '';
      if (typeof to !== 'function') frame?.draw(topLines(value, to, pollError));
      else if (!error) await to(value);
      if (!source.isOutputOpen()) return;
    }
  } finally {
    frame?.end();
  }
}
