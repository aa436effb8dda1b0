import { fileProblemOf } from '@flotilla/base';
import { mkdirCause } from '@flotilla/server/texts';

/**
 * Every error becomes a {@link Failure}, printed to standard error as `error: message` or, with --json, as
 * {"error":{code,message,retry,outcome}}.
 */

export const ExitCode = {
  done: 0,
  /** A usage error or a rejected request. */
  refused: 1,
  degraded: 2,
  unavailable: 3,
  /** An internal error or a storage failure. */
  broken: 70,
} as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

export interface FailureReport {
  readonly code: string;
  readonly message: string;
  readonly retry: string;
  readonly outcome: string;
  /** Details of a failed write condition. */
  readonly key?: unknown;
  readonly expected?: unknown;
  readonly actual?: unknown;
  readonly current?: unknown;
}

const notApplied = { retry: 'never', outcome: 'not-applied' };

/** An error raised by the CLI itself. */
export class CommandFailure extends Error {
  readonly code: string;
  readonly exitCode: ExitCode;
  readonly retry: string;
  readonly outcome: string;
  constructor(
    message: string,
    exitCode: ExitCode = ExitCode.refused,
    code = 'FLOTILLA_USAGE',
    { retry, outcome }: Pick<FailureReport, 'retry' | 'outcome'> = notApplied,
  ) {
    super(message);
    this.name = 'CommandFailure';
    this.code = code;
    this.exitCode = exitCode;
    this.retry = retry;
    this.outcome = outcome;
  }
}

/** Exits with a code and prints nothing further. */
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

/** The fields shared by all Flotilla errors, matched structurally. */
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
export const OUTPUT = 'FLOTILLA_OUTPUT';

/** Codes that mean the cluster could not serve the request. */
const unavailableCodes: readonly string[] = [
  'FLOTILLA_UNAVAILABLE',
  'FLOTILLA_DEADLINE',
  'FLOTILLA_OVERLOADED',
  'FLOTILLA_CLOSED',
  'FLOTILLA_CLUSTER_CLOSED',
  'FLOTILLA_SNAPSHOT_LOST',
];

function exitCodeOf(error: Coded): ExitCode {
  if (unavailableCodes.includes(error.code)) return ExitCode.unavailable;
  // Retryable errors such as "no leader" also count as unavailable, except for conflicts.
  const waiting = error.retry === 'backoff' && error.code !== CONFLICT;
  return waiting ? ExitCode.unavailable : ExitCode.refused;
}

/**
 * The command succeeded but writing its output failed. The outcome is `unknown`, because `not-applied` would
 * invite scripts to repeat the change.
 */
export function outputFailure(error: NodeJS.ErrnoException): CommandFailure {
  const why = fileProblemOf(error)?.cause ?? `${error.message} (${error.code})`;
  const message =
    `the output is incomplete: ${why}. ` +
    'Only printing failed: any change that the command makes was applied, so do not repeat it';
  return new CommandFailure(message, ExitCode.refused, OUTPUT, { retry: 'never', outcome: 'unknown' });
}

/** The message of an error, with an explanation in place of the operating system's text. */
export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const problem = fileProblemOf(error);
  if (problem === undefined) return error.message;
  const { text } = fileProblemOf(mkdirCause(problem.error)) ?? problem;
  return error.message.replace(problem.error.message, () => text);
}

export function failureOf(error: unknown): Failure {
  if (error instanceof CommandFailure) {
    const { code, message, exitCode, retry, outcome } = error;
    return { exitCode, report: { code, message, retry, outcome } };
  }
  if (isCoded(error)) {
    const { code, retry, outcome, details } = error;
    const { key, expected, actual, current } =
      code === CONFLICT || code === 'FLOTILLA_OUT_OF_RANGE' ? (details ?? {}) : {};
    // JSON.stringify omits undefined fields.
    const report = { code, message: messageOf(error), retry, outcome, key, expected, actual, current };
    return { exitCode: exitCodeOf(error), report };
  }
  if (fileProblemOf(error) !== undefined) {
    const report = { code: 'FLOTILLA_FILE', message: messageOf(error), ...notApplied };
    return { exitCode: ExitCode.refused, report };
  }
  // An unexpected error is a bug, so include the stack.
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  const message = `internal error (a bug in flotilla): ${text}`;
  const report = { code: 'FLOTILLA_DEFECT', message, retry: 'never', outcome: 'unknown' };
  return { exitCode: ExitCode.broken, report };
}

export function failureText({ report }: Failure): string {
  const isInDoubt = report.outcome === 'unknown' && report.code !== OUTPUT;
  const doubt = isInDoubt ? '\nIt is not known whether the change took effect.' : '';
  return `error: ${report.message}${doubt}`;
}
