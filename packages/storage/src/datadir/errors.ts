import {
  CorruptionError,
  FlotillaError,
  isReadError,
  READ_ERROR_ADVICE,
  REBUILD_ADVICE,
} from '@flotilla/base';
import { causeOf } from '../lmdb/commit-error.ts';

export type DataDirectoryProblem =
  | 'in-use'
  | 'no-store'
  | 'network-file-system'
  | 'identity-missing'
  | 'identity-damaged'
  | 'sentinel-missing'
  | 'sentinel-damaged'
  | 'other-store'
  | 'other-cluster'
  | 'other-incarnation'
  | 'newer-format'
  // Only versions up to 0.4.0 report this one.
  | 'finalized'
  | 'not-converted'
  | 'address-space'
  | 'changed-while-open'
  | 'recovering'
  | 'fenced'
  | 'unreadable';

/** The data directory cannot be used in its current state. It was not modified. */
export class DataDirectoryError extends FlotillaError {
  override readonly code = 'FLOTILLA_DATA_DIRECTORY';
  override readonly retry = 'never';
  readonly problem: DataDirectoryProblem;

  constructor(
    problem: DataDirectoryProblem,
    message: string,
    details: Readonly<Record<string, unknown>>,
    options?: ErrorOptions,
  ) {
    super(message, { problem, ...details }, options);
    this.problem = problem;
  }
}

/**
 * Returns the error for a file that another process has changed. `change` completes a sentence about the file `name`
 * in the folder `environment`.
 */
export function changedWhileOpen(
  directory: string,
  environment: string,
  name: string,
  change: string,
): DataDirectoryError {
  return new DataDirectoryError(
    'changed-while-open',
    `${environment}/${name} ${change} while the store was running. If the original files are intact, put them ` +
      `back in ${directory} and restart the store. ${REBUILD_ADVICE}`,
    { directory, environment },
  );
}

/** Whether a system call failed for lack of descriptors or kernel memory, which says nothing about the data. */
export function isResourceShortage(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  return code === 'EMFILE' || code === 'ENFILE' || code === 'ENOMEM';
}

export async function notConverted(
  path: string,
  part: 'log' | 'state',
  error: unknown,
): Promise<DataDirectoryError> {
  const cause = await causeOf(error);
  return new DataDirectoryError(
    'not-converted',
    `the ${part} in ${path} could not be converted: ${String(cause)}. The data is unchanged. ${conversionAdvice(part, cause)}`,
    { directory: path },
    { cause },
  );
}

/** LMDB reports a short write as an I/O error, so its errors do not tell a full disk from a failing one. */
function conversionAdvice(part: string, cause: unknown): string {
  if (isReadError(cause)) return READ_ERROR_ADVICE;
  return cause instanceof CorruptionError
    ? `Start the other stores with this version, and wait until they have migrated the cluster. ${REBUILD_ADVICE}`
    : `Make sure that the disk works and has space for a second copy of the ${part}, and try again`;
}
