import { escapeControls, formatBytes, formatCount, formatDuration, plural } from '@flotilla/base';
import type { Output } from '../output.ts';
import { ERASE_LINE, withBar } from './progress.ts';

const LOG_INTERVAL_MS = 5_000;
/** The rate and the time left extrapolate this period, because a command may attach to work that is half done. */
const WINDOW_MS = 30_000;
/** Elections and queues hold up work for less than this, and are not worth a message. */
const STALL_MS = 5_000;

/** The state of work that the cluster does in the background. */
export interface WorkState {
  /** Finished and all items, such as shards. */
  readonly done: number;
  readonly total: number;
  /** From 0 to 1, including the finished parts of items. */
  readonly share: number;
  /** Copied so far; 0 if unknown. */
  readonly bytes: number;
  /** What the work waits for. It is printed if there is no progress. */
  readonly obstacle?: string | undefined;
}

interface Sample extends WorkState {
  readonly atMs: number;
}

type ProgressOutput = Pick<Output, 'showsProgress' | 'progressColumns' | 'draw' | 'note'>;

function byteRate(bytes: number, ms: number): string {
  return `${formatBytes(Math.round((1_000 * bytes) / Math.max(ms, 1)))}/s`;
}

/** Shows the progress of a command that waits: one bar if stderr is a terminal, otherwise a line every few seconds. */
export class WaitProgress {
  readonly #output: ProgressOutput;
  readonly #noun: string;
  readonly #nowMs: () => number;
  readonly #startMs: number;
  readonly #notes = new Set<string>();
  #samples: Sample[] = [];
  #loggedAtMs: number;
  #advancedAtMs: number;
  #isDrawn = false;

  /** `noun` names one item. */
  constructor(output: ProgressOutput, noun: string, nowMs = (): number => performance.now()) {
    this.#output = output;
    this.#noun = noun;
    this.#nowMs = nowMs;
    this.#startMs = nowMs();
    this.#loggedAtMs = this.#startMs;
    this.#advancedAtMs = this.#startMs;
  }

  update(state: WorkState): void {
    const output = this.#output;
    const atMs = this.#nowMs();
    const previous = this.#samples.at(-1);
    if (state.share !== previous?.share || state.bytes !== previous.bytes) this.#advancedAtMs = atMs;
    else if (state.obstacle !== undefined && atMs - this.#advancedAtMs >= STALL_MS) this.note(state.obstacle);
    const last = { ...state, atMs };
    // One older sample stays, so that work with rare steps has an estimate too.
    const isNeeded = (_: Sample, at: number): boolean =>
      (this.#samples[at + 1] ?? last).atMs > atMs - WINDOW_MS;
    this.#samples = [...this.#samples.filter(isNeeded), last];
    const text = this.#text(this.#samples[0] as Sample, last);
    if (output.showsProgress) {
      output.draw(`${ERASE_LINE}${withBar(state.share, escapeControls(text), output.progressColumns)}`);
      this.#isDrawn = true;
    } else if (atMs - this.#loggedAtMs >= LOG_INTERVAL_MS) {
      output.note(text);
      this.#loggedAtMs = atMs;
    }
  }

  /** Prints a message above the bar, unless one on this subject was printed before. */
  note(text: string, subject: string = text): void {
    if (this.#notes.has(subject)) return;
    this.#notes.add(subject);
    this.clear();
    this.#output.note(text);
  }

  /** Erases the bar so that other output can follow. */
  clear(): void {
    if (this.#isDrawn) this.#output.draw(ERASE_LINE);
    this.#isDrawn = false;
  }

  /** `21 shards (240 MiB) in 8 s, 30 MiB/s`. */
  summary(count: number, bytes = 0): string {
    const elapsedMs = this.#nowMs() - this.#startMs;
    const [items, time] = [plural(count, this.#noun), formatDuration(elapsedMs)];
    if (bytes === 0) return `${items} in ${time}`;
    return `${items} (${formatBytes(bytes)}) in ${time}, ${byteRate(bytes, elapsedMs)}`;
  }

  /** `52 %  11 of 21 shards  30 MiB/s  3.9 s left`. */
  #text(first: Sample, last: Sample): string {
    const { done, total, share } = last;
    const ms = last.atMs - first.atMs;
    const parts = [`${Math.floor(share * 100)} %`, `${formatCount(done)} of ${plural(total, this.#noun)}`];
    if (last.bytes > first.bytes) parts.push(byteRate(last.bytes - first.bytes, ms));
    else if (done > first.done) parts.push(`${plural((60_000 * (done - first.done)) / ms, this.#noun)}/min`);
    const gained = share - first.share;
    parts.push(gained > 0 ? `${formatDuration((ms * (1 - share)) / gained)} left` : 'time left unknown');
    return parts.join('  ');
  }
}
