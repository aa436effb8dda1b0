import { forecast, HOUR_MS } from '@flotilla/base';
import type { Clock, DiskSpace, StateCompactor } from '@flotilla/ports';
import { LOAD_HISTORY_HOURS, type LoadHistory, type LoadSample } from '@flotilla/wire';
import { PeriodicTask } from '../node/periodic-task.ts';

const PERIOD_MS = 5_000;
/** A shorter measurement would mostly describe the start of the process. */
const MEASURED_MS_MIN = 60_000;

/** Keeps the samples across restarts. */
export interface LoadHistoryStorage {
  readonly stored: readonly LoadSample[];
  /** Replaces the samples in the background. A failure is not reported, because the next call repeats them. */
  save(samples: readonly LoadSample[]): void;
}

export interface LoadRecorderOptions {
  readonly clock: Clock;
  readonly disk: Pick<DiskSpace, 'freeBytes' | 'totalBytes'>;
  readonly diskFullBytes: number;
  readonly storage: LoadHistoryStorage | undefined;
  readonly stateCompactor?: Pick<StateCompactor, 'usage'> | undefined;
  /** The current rate. */
  readonly work: () => number;
  /** Total time that the event loop has been busy. */
  readonly busyMs: () => number;
}

/** The measurements of the unfinished hour. */
interface OpenHour {
  readonly hour: number;
  readonly startMs: number;
  readonly startBusyMs: number;
  readonly expectedWork: number | undefined;
  workSum: number;
  workCount: number;
}

/** Records one sample of this store's load and size per hour. It sends no messages and writes no log entries. */
export class LoadRecorder {
  readonly #options: LoadRecorderOptions;
  /** In the order of recording and bounded by count, so that a wrong clock cannot expire them. */
  #samples: readonly LoadSample[];
  #open: OpenHour;
  readonly #task: PeriodicTask;

  constructor(options: LoadRecorderOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(() => options.clock.monoMs(), PERIOD_MS);
    this.#samples = options.storage?.stored ?? [];
    this.#open = this.#openHour();
  }

  /** The forecast of `work` for this hour; undefined while the history is too short. */
  get expectedWork(): number | undefined {
    return this.#open.expectedWork;
  }

  tick(): void {
    const { clock, work, storage } = this.#options;
    if (!this.#task.takeIfDue()) return;
    const open = this.#open;
    open.workSum += work();
    open.workCount++;
    if (this.#hour() === open.hour) return;
    if (clock.monoMs() - open.startMs >= MEASURED_MS_MIN) {
      const others = this.#samples.filter(({ hour }) => hour !== open.hour);
      this.#samples = [...others, this.#current()].slice(-LOAD_HISTORY_HOURS);
      storage?.save(this.#samples);
    }
    this.#open = this.#openHour();
  }

  history(): Omit<LoadHistory, 'lastDay'> {
    const { disk, diskFullBytes } = this.#options;
    return {
      diskLimitBytes: Math.max(0, disk.totalBytes() - diskFullBytes),
      current: this.#current(),
      samples: this.#samplesBefore(this.#open.hour),
    };
  }

  #hour(): number {
    return Math.max(0, Math.floor(this.#options.clock.wallMs() / HOUR_MS));
  }

  #openHour(): OpenHour {
    const { clock, busyMs } = this.#options;
    const hour = this.#hour();
    const series = this.#samplesBefore(hour).map((sample) => ({ hour: sample.hour, value: sample.work }));
    const expectedWork = forecast(series, 'rate')?.at(hour);
    return { hour, startMs: clock.monoMs(), startBusyMs: busyMs(), expectedWork, workSum: 0, workCount: 0 };
  }

  #current(): LoadSample {
    const { clock, disk, stateCompactor, busyMs } = this.#options;
    const { hour, startMs, startBusyMs, workSum, workCount } = this.#open;
    return {
      hour,
      diskBytes: Math.max(0, disk.totalBytes() - disk.freeBytes()),
      // The estimate of the obsolete part is not subtracted, because it includes new records.
      stateBytes: stateCompactor?.usage().fileBytes ?? 0,
      work: workSum / Math.max(1, workCount),
      utilization: Math.min(1, (busyMs() - startBusyMs) / Math.max(PERIOD_MS, clock.monoMs() - startMs)),
    };
  }

  #samplesBefore(end: number): LoadSample[] {
    return this.#samples
      .filter(({ hour }) => hour < end && hour >= end - LOAD_HISTORY_HOURS)
      .sort((left, right) => left.hour - right.hour);
  }
}
