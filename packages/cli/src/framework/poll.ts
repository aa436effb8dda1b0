export interface PollSource<T> {
  readonly poll: () => Promise<T>;
  /** Ends the polling without an error. */
  readonly signal?: AbortSignal;
  /** Replaces the wait between two polls. */
  readonly pause?: (ms: number) => Promise<void>;
}

export interface Polled<T> {
  /** The latest result. It is that of an earlier poll if there is an `error`. */
  readonly value: T;
  readonly error: Error | undefined;
}

/** Whether polling continues after this error. `failures` counts the consecutive ones, including it. */
export type Tolerance = (error: Error, failures: number) => boolean;

/** Tolerates errors that a retry can cure, such as those of a leader change. */
export function transientFailures(max: number): Tolerance {
  return (error, failures) => (error as { readonly retry?: string }).retry === 'backoff' && failures <= max;
}

/**
 * Polls until the consumer stops or the signal aborts, and throws the first error that is not tolerated. A tolerated
 * error is yielded once there is a result to go with it.
 */
export async function* polls<T>(
  source: PollSource<T>,
  intervalMs: number,
  tolerates: Tolerance = () => false,
): AsyncGenerator<Polled<T>> {
  const { signal, pause = (ms) => sleep(ms, signal) } = source;
  const isAborted = (): boolean => signal?.aborted === true;
  let latest: Polled<T> | undefined;
  for (let failures = 0; !isAborted(); await pause(intervalMs)) {
    try {
      latest = { value: await source.poll(), error: undefined };
      failures = 0;
    } catch (error) {
      if (isAborted()) return;
      if (!tolerates(error as Error, ++failures)) throw error;
      latest &&= { value: latest.value, error: error as Error };
    }
    if (latest !== undefined) yield latest;
  }
}

function sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    if (signal?.aborted) end();
    else signal?.addEventListener('abort', end);
  });
}
