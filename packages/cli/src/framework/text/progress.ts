import { formatCount, formatDuration } from '@flotilla/base';
import type { Output } from '../output.ts';

const REDRAW_MS = 100;
const BAR_WIDTH_MAX = 30;

export const ERASE_LINE = '\r\x1b[K';

export interface ProgressState {
  /** The bar's position, such as bytes read. `total` is 0 if unknown. */
  readonly done: number;
  readonly total: number;
  /** The displayed count, such as records. */
  readonly count: number;
  readonly elapsedMs: number;
}

/** `[=====>    ] 52 %  10,412 records  9,870/s  1.0 s left` in at most `columns` characters. */
export function progressLine(state: ProgressState, noun: string, columns: number): string {
  const seconds = Math.max(state.elapsedMs, 1) / 1000;
  const rate = `${formatCount(state.count / seconds)}/s`;
  const parts = [`${formatCount(state.count)} ${noun}`, rate];
  const share = state.total > 0 ? Math.min(1, state.done / state.total) : undefined;
  if (share !== undefined) {
    const leftMs = share > 0 ? (state.elapsedMs / share) * (1 - share) : undefined;
    parts.unshift(`${Math.floor(share * 100)} %`);
    parts.push(leftMs === undefined ? 'time left unknown' : `${formatDuration(leftMs)} left`);
  }
  return withBar(share, parts.join('  '), columns);
}

/** Fits the text into one line, after a bar if the share is known and there is space. */
export function withBar(share: number | undefined, text: string, columns: number): string {
  const barWidth = Math.min(BAR_WIDTH_MAX, columns - text.length - 5);
  if (share === undefined || barWidth < 5) return text.slice(0, Math.max(0, columns - 1));
  return `${barText(share, barWidth)} ${text}`;
}

/** `[====>     ]` with `barWidth` characters inside. */
export function barText(share: number, barWidth: number): string {
  const filled = Math.round(share * barWidth);
  const bar = '='.repeat(Math.max(0, filled - 1)) + (filled > 0 ? '>' : '');
  return `[${bar.padEnd(barWidth)}]`;
}

/** A progress line that is redrawn in place. Prints nothing unless stderr is a terminal. */
export class Progress {
  readonly #output: Output;
  readonly #noun: string;
  readonly #startMs = performance.now();
  #drawnMs = Number.NEGATIVE_INFINITY;
  #drawn = false;

  constructor(output: Output, noun: string) {
    this.#output = output;
    this.#noun = noun;
  }

  get elapsedMs(): number {
    return performance.now() - this.#startMs;
  }

  update(done: number, total: number, count: number): void {
    if (!this.#output.showsProgress) return;
    const now = performance.now();
    if (now - this.#drawnMs < REDRAW_MS) return;
    this.#drawnMs = now;
    this.#drawn = true;
    const state = { done, total, count, elapsedMs: this.elapsedMs };
    this.#output.draw(`${ERASE_LINE}${progressLine(state, this.#noun, this.#output.progressColumns)}`);
  }

  /** Erases the line so that other output can follow. */
  clear(): void {
    if (this.#drawn) this.#output.draw(ERASE_LINE);
    this.#drawn = false;
    this.#drawnMs = Number.NEGATIVE_INFINITY;
  }
}
