import { quote } from '@flotilla/base';
import { type Model, storedModel } from '@flotilla/client/internal/collections';
import type { Context } from '../../framework/command-spec.ts';
import { CommandFailure, ExitCode } from '../../framework/failure.ts';
import type { CollectionOptions } from './flags.ts';

export interface Request {
  readonly context: Context;
  readonly scope: Model['scope'];
  /** Those after the action. */
  readonly args: readonly string[];
  readonly options: CollectionOptions;
}

export async function existingModel({ scope }: Request, name: string, advice = ''): Promise<Model> {
  const model = await storedModel(scope, name, {});
  if (model !== undefined) return model;
  throw new CommandFailure(
    `there is no collection ${quote(name)}: check the name and --namespace${advice}`,
    ExitCode.refused,
    'FLOTILLA_NO_SUCH_COLLECTION',
  );
}
