/** Structured logging. */

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';
export type LogFields = Readonly<Record<string, unknown>>;

/** One line per change of state, none per request; `event` is a stable code such as `leader-elected`. */
export interface LogSink {
  log(level: LogLevel, event: string, fields: LogFields): void;
}
