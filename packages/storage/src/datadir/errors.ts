import { FlotillaError } from '@flotilla/base';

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
