/** The options of `schedule`. Give either `every` or `cron`. */
export interface ScheduleOptions {
  /** The interval in ms; at least 1,000. The occurrences are its multiples in Unix time, so 3,600,000 means each full hour of UTC. */
  readonly every?: number | undefined;
  /** A cron expression: minute, hour, day, month and weekday, optionally after a field of seconds. */
  readonly cron?: string | undefined;
  /** The IANA time zone of `cron`, such as `Europe/London`. Ambiguous abbreviations are refused. Default: `UTC`. */
  readonly timezone?: string | undefined;
  /** How often each job may start before it is failed. Default: 5. */
  readonly attempts?: number | undefined;
  /** The pause after a job's first failed attempt, in ms, as in `add`. Default: 1,000. */
  readonly backoff?: number | undefined;
  /** Receives each error that keeps the schedule from adding jobs. The schedule keeps trying. Default: prints to standard error. */
  readonly onError?: ((error: unknown) => unknown) | undefined;
}

/** Adds the jobs of a schedule until it or its client is closed, its client declares the name again, or `unschedule` removes it. */
export interface JobSchedule extends AsyncDisposable {
  /** Stops adding jobs from this process, and waits for a transaction that has started. `await using` also closes the schedule. */
  close(): Promise<void>;
}

/** The occurrence of a schedule for which a job was added. */
export interface Occurrence {
  /** The name of the schedule. */
  readonly schedule: string;
  /** The planned time, as a Unix time in ms. The job may run later. */
  readonly at: number;
}

/** The times of a schedule's occurrences, as Unix times in ms. They are the same in all processes that have the same zone data. */
export interface Recurrence {
  /** Differs between recurrences that may have different times. */
  readonly rule: string;
  /** Returns the first occurrence that is later than `time`. */
  next(time: number): number;
  /** Returns the zone's offset from UTC at a time, in ms. Absent if another offset would not move the occurrences. */
  readonly offsetAt?: ((time: number) => number) | undefined;
}
