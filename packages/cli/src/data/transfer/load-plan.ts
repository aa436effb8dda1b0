import { formatBytes, plural } from '@flotilla/base';
import type { Db, WriteOptions } from '@flotilla/client';
import { CommandFailure } from '../../framework/failure.ts';
import { KEY_EXISTS, type LoadSummary, type LoadTarget } from './load.ts';

/** The target of `load --plan`. It reads each key instead of writing it. */
export class LoadPlan implements LoadTarget {
  /** Records that would replace a key that exists now. */
  overwritten = 0;
  readonly #database: Db;

  constructor(database: Db) {
    this.#database = database;
  }

  async put(key: Uint8Array, _value: Uint8Array, conditions?: WriteOptions): Promise<void> {
    if (!(await this.#database.exists(key))) return;
    if (conditions?.ifAbsent === true) throw KEY_EXISTS;
    this.overwritten++;
  }

  text({ stored, bytes }: LoadSummary): string {
    return `would store ${plural(stored, 'record')} (${formatBytes(bytes)}), overwriting ${plural(this.overwritten, 'key')}`;
  }
}

/** Builds the error for a plan that met bad lines or ended early. */
export function planFailure(
  name: string,
  { failed, resumeLine, writeFailure, interruption }: LoadSummary,
): CommandFailure {
  const cause = writeFailure ?? interruption;
  if (cause !== undefined) {
    const { exitCode, report } = cause;
    const message = `the plan for ${name} is incomplete: ${report.message}. Nothing was written`;
    return new CommandFailure(message, exitCode, report.code, {
      retry: report.retry,
      outcome: 'not-applied',
    });
  }
  const advice = resumeLine === undefined ? '' : '. Add --continue-on-error to check the remaining lines';
  return new CommandFailure(`${plural(failed, 'line')} of ${name} would fail. Nothing was written${advice}`);
}
