/**
 * How a command ends. Everything that goes wrong becomes one {@link Failure}: printed as `error: what. why.
 * next step`, or with --json as {"error":{code,message,retry,outcome}}, both on standard error, and no stack.
 */

export const ExitCode = {
  done: 0,
  /** Wrong usage, or the cluster said no. */
  refused: 1,
  degraded: 2,
  unavailable: 3,
  /** A defect of our own, or of the storage under a store. */
  broken: 70,
} as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

export interface FailureReport {
  readonly code: string;
  readonly message: string;
  readonly retry: string;
  readonly outcome: string;
  /** Of a condition that did not hold, as the client tells it. */
  readonly key?: unknown;
  readonly expected?: unknown;
  readonly actual?: unknown;
}

const nothingDone = { retry: 'never', outcome: 'not-applied' };

/** A failure that a command decides on by itself, or tells in words of its own. */
export class CommandFailure extends Error {
  readonly code: string;
  readonly exitCode: ExitCode;
  readonly retry: string;
  readonly outcome: string;
  constructor(
    message: string,
    exitCode: ExitCode = ExitCode.refused,
    code = 'FLOTILLA_USAGE',
    { retry, outcome }: Pick<FailureReport, 'retry' | 'outcome'> = nothingDone,
  ) {
    super(message);
    this.name = 'CommandFailure';
    this.code = code;
    this.exitCode = exitCode;
    this.retry = retry;
    this.outcome = outcome;
  }
}

/** Ends a command with an exit code and without a word: everything has been said. */
export class QuietExit extends Error {
  readonly exitCode: ExitCode;
  constructor(exitCode: ExitCode) {
    super(`exit ${exitCode}`);
    this.name = 'QuietExit';
    this.exitCode = exitCode;
  }
}

export interface Failure {
  readonly exitCode: ExitCode;
  readonly report: FailureReport;
}

/** What every error class of Flotilla carries. Recognised by its fields, wherever it was made. */
interface Coded {
  readonly code: string;
  readonly message: string;
  readonly retry: string;
  readonly outcome: string;
  readonly details?: Readonly<Record<string, unknown>>;
}

function isCoded(error: unknown): error is Coded {
  if (!(error instanceof Error)) return false;
  const { code, retry, outcome } = error as Partial<Coded>;
  return typeof code === 'string' && code.startsWith('FLOTILLA_') && typeof retry === 'string' && !!outcome;
}

const CONFLICT = 'FLOTILLA_CONFLICT';
const OUTPUT = 'FLOTILLA_OUTPUT';

/** Codes that say: nobody was able to answer. Any other one is a refusal. */
const unavailableCodes: readonly string[] = [
  'FLOTILLA_UNAVAILABLE',
  'FLOTILLA_DEADLINE',
  'FLOTILLA_OVERLOADED',
  'FLOTILLA_CLOSED',
];

function exitCodeOf(error: Coded): ExitCode {
  if (unavailableCodes.includes(error.code)) return ExitCode.unavailable;
  // An admin refusal of the kind "no leader now" is worth another try, unlike a lost race.
  const waiting = error.retry === 'backoff' && error.code !== CONFLICT;
  return waiting ? ExitCode.unavailable : ExitCode.refused;
}

const systemAdvice: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  EACCES: 'this user may not read it',
  EEXIST: 'a file of that name is in the way',
  EISDIR: 'it is a directory',
  EIO: 'its disk or device failed',
  EFBIG: 'the file may not grow any more',
  ENOSPC: 'the disk is full',
};

/**
 * A command succeeded, and what it printed went into a file or a program that did not take all of it. Of the two
 * outcomes that programs know, only `unknown` keeps them from making its change a second time.
 */
export function outputFailure(error: NodeJS.ErrnoException): CommandFailure {
  const why = systemAdvice[error.code ?? ''] ?? error.message;
  const message =
    `the output is not complete: ${why} (${error.code}); what was printed so far is no whole result. ` +
    'Only printing failed: if the command changes something, that is done, so do not repeat it';
  return new CommandFailure(message, ExitCode.refused, OUTPUT, { retry: 'never', outcome: 'unknown' });
}

export function failureOf(error: unknown): Failure {
  if (error instanceof CommandFailure) {
    const { code, message, exitCode, retry, outcome } = error;
    return { exitCode, report: { code, message, retry, outcome } };
  }
  if (isCoded(error)) {
    const { code, message, retry, outcome, details } = error;
    const { key, expected, actual } = code === CONFLICT ? (details ?? {}) : {};
    // JSON leaves out what is undefined.
    const report = { code, message, retry, outcome, key, expected, actual };
    return { exitCode: exitCodeOf(error), report };
  }
  const system = error as NodeJS.ErrnoException;
  if (error instanceof Error && typeof system.code === 'string' && typeof system.path === 'string') {
    const why = systemAdvice[system.code] ?? system.message;
    const message = `cannot use ${system.path}: ${why} (${system.code})`;
    const report = { code: 'FLOTILLA_FILE', message, ...nothingDone };
    return { exitCode: ExitCode.refused, report };
  }
  // What nobody foresaw is a defect, and then the place matters more than a tidy screen.
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  const message = `this is a defect in flotilla: ${text}`;
  const report = { code: 'FLOTILLA_DEFECT', message, retry: 'never', outcome: 'unknown' };
  return { exitCode: ExitCode.broken, report };
}

export function failureText({ report }: Failure): string {
  const isInDoubt = report.outcome === 'unknown' && report.code !== OUTPUT;
  const doubt = isInDoubt ? '\nIt is not known whether the change took effect.' : '';
  return `error: ${report.message}${doubt}`;
}
