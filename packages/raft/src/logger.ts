export type RaftLogLevel = 'debug' | 'info' | 'warn' | 'error';

/**
 * Receives the core's log lines. The text is built lazily, and without a logger `logger?.log(...)` does not
 * even allocate the closure.
 */
export interface RaftLogger {
  log(level: RaftLogLevel, text: () => string): void;
}
