import type { LogFields, LogLevel, LogSink } from '@flotilla/ports';

export interface MemoryLine {
  readonly level: LogLevel;
  readonly event: string;
  readonly fields: LogFields;
}

/** Keeps the most recent log lines, for tests and failure reports. */
export class MemoryLogSink implements LogSink {
  readonly #linesMax: number;
  readonly #lines: MemoryLine[] = [];

  constructor(linesMax = 10_000) {
    this.#linesMax = linesMax;
  }

  get lines(): readonly MemoryLine[] {
    return this.#lines;
  }

  log(level: LogLevel, event: string, fields: LogFields): void {
    this.#lines.push({ level, event, fields });
    if (this.#lines.length > this.#linesMax) this.#lines.shift();
  }
}
