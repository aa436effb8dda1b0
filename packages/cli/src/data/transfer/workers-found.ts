import { CommandFailure, ExitCode } from '../../framework/failure.ts';

/** A queue that is copied has workers. Repeating the command does not help until the operator has acted. */
export class WorkersFound extends CommandFailure {
  constructor(message: string, outcome: 'not-applied' | 'unknown') {
    super(message, ExitCode.refused, 'FLOTILLA_CONFLICT', { retry: 'never', outcome });
  }
}
