import type { Terminal } from '../../framework/output.ts';
import { type PollSource, polls } from '../../framework/poll.ts';
import { Frame } from '../../framework/text/frame.ts';
import type { ScreenSize } from './top-text.ts';

/** Polls the cluster, and keeps polling through outages. */

export interface TopSource<T> extends PollSource<T> {
  readonly lines: (value: T, size: ScreenSize, pollError: string) => string[];
  readonly intervalMs: number;
  /** Returns false once the output is closed. */
  readonly isOutputOpen: () => boolean;
}

/** Redraws a terminal, or passes each result to a callback. Rejects only if the first poll fails. */
export async function watchTop<T>(
  source: TopSource<T>,
  to: Terminal | ((value: T) => Promise<void>),
): Promise<void> {
  const frame = typeof to === 'function' ? undefined : new Frame(to);
  let hasStatus = false;
  try {
    for await (const { value, error } of polls(source, source.intervalMs, () => hasStatus)) {
      hasStatus = true;
      const pollError = error ? `no response from the cluster; showing stale data: ${error.message}` : '';
      if (typeof to !== 'function') frame?.draw(source.lines(value, to, pollError));
      else if (!error) await to(value);
      if (!source.isOutputOpen()) return;
    }
  } finally {
    frame?.end();
  }
}
