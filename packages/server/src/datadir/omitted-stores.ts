import { formatList, UsageError } from '@flotilla/base';
import { DataDirectoryError, openStoppedLogs } from '@flotilla/storage';
import { processDirectories, processId } from '../config/process-names.ts';
import type { StoreConfig } from '../config/settings.ts';

/** Throws if running only `count` processes would leave replicas without a store. Changes no file. */
export async function checkOmittedStores(
  { id, data }: Pick<StoreConfig, 'id' | 'data'>,
  count: number,
): Promise<void> {
  const omitted = processDirectories(data).filter(({ number }) => number > count);
  const needed: { readonly number: number; readonly text: string }[] = [];
  for (const { number, path } of omitted) {
    const reason = await whyNeeded(path);
    if (reason !== undefined)
      needed.push({ number, text: `store ${processId(id, number)} in ${path} ${reason}` });
  }
  const last = needed.at(-1)?.number;
  if (last === undefined) return;
  const ids = omitted.filter(({ number }) => number <= last).map(({ number }) => processId(id, number));
  throw new UsageError(
    `cannot lower the number of processes to ${count}: ${formatList(needed.map(({ text }) => text))}. ` +
      `Start with --processes ${last}, and run flotilla scale --without ${ids.join()} first. ` +
      'If flotilla status shows that a store has no replicas, you can move its directory away instead',
  );
}

async function whyNeeded(path: string): Promise<string | undefined> {
  try {
    const stopped = await openStoppedLogs(path);
    try {
      if (stopped.damage.length > 0) return `may hold replicas (${stopped.damage[0]})`;
      return [...stopped.logs()].some(({ record }) => record?.removed !== true)
        ? 'holds replicas'
        : undefined;
    } finally {
      await stopped.close();
    }
  } catch (error) {
    const problem = error instanceof DataDirectoryError ? error.problem : undefined;
    if (problem === 'no-store') return undefined;
    return problem === 'in-use' ? 'is running' : `may hold replicas (${(error as Error).message})`;
  }
}
