import { escapeControls, plural, quote } from '@flotilla/base';
import { catalogsIn, inspectCollection, Work } from '@flotilla/client/internal/collections';
import { CommandFailure, ExitCode } from '../../framework/failure.ts';
import { LoggedProgress } from '../../framework/text/logged-progress.ts';
import { existingModel, type Request } from './request.ts';

/** `collection verify` and `collection repair`. */

/** Returns the number of faults that remain. */
async function inspect(request: Request, name: string, repairs: boolean): Promise<number> {
  const { output } = request.context;
  const model = await existingModel(request, name);
  const progress = new LoggedProgress(output, repairs ? 'repairing' : 'verifying');
  const work = new Work('verify', { onProgress: ({ records }) => progress.update(0, 0, records) });
  let faults = 0;
  let repaired = 0;
  try {
    await inspectCollection({
      model,
      work,
      repairs,
      report({ kind, key, message, isRepaired }) {
        faults++;
        if (isRepaired) repaired++;
        progress.clear();
        if (output.json)
          return output.value({ event: 'fault', collection: name, kind, key, message, repaired: isRepaired });
        return output.line(escapeControls(`${isRepaired ? 'repaired ' : ''}${kind} ${key}: ${message}`));
      },
    });
  } finally {
    progress.clear();
  }
  const { partitions, records } = work.progress;
  if (output.json)
    await output.value({ event: 'verified', collection: name, partitions, records, faults, repaired });
  else {
    const found =
      faults === 0 ? 'no faults' : plural(faults, 'fault') + (repairs ? `, ${repaired} repaired` : '');
    await output.line(
      `${name}: ${plural(records, 'record')} in ${plural(partitions, 'partition')}, ${found}`,
    );
  }
  return faults - repaired;
}

export async function verify(request: Request, repairs: boolean): Promise<void> {
  const { scope, args } = request;
  const names = args.length > 0 ? args : (await Array.fromAsync(catalogsIn(scope))).map(({ name }) => name);
  if (names.length === 0) throw new CommandFailure('there is no collection to verify: check --namespace');
  const faulty: string[] = [];
  for (const name of names) if ((await inspect(request, name, repairs)) > 0) faulty.push(name);
  if (faulty.length === 0) return;
  const advice = repairs
    ? 'a repair changes no record. Correct or delete those that are listed in the application, and run it again'
    : 'wait for any load, restore or range delete, and then run flotilla collection repair NAME';
  throw new CommandFailure(
    `faults ${repairs ? 'remain' : 'were found'} in ${faulty.map((name) => quote(name)).join(', ')}: ${advice}`,
    ExitCode.refused,
    'FLOTILLA_COLLECTION_FAULTS',
  );
}
