import { existsSync, statSync } from 'node:fs';
import { kebab, planProcesses, type StoreConfig, settingNames } from '@flotilla/server/config';
import { processDirectories, resolvePath } from '@flotilla/server/texts';
import { CommandFailure } from '../../framework/failure.ts';
import type { Options } from '../../framework/flags.ts';
import type { StoreLaunch } from './store-process.ts';

/** Finds the first store whose certificate or key is missing. */
function uncertified(
  config: StoreConfig,
  count: number,
): { readonly at: number; readonly problem: string } | undefined {
  for (const [at, { id, tlsCert, tlsKey }] of planProcesses(config, count).entries()) {
    const missing = [tlsCert, tlsKey].find((path) => path !== undefined && !existsSync(path));
    if (missing === undefined) continue;
    const problem = `store ${id} needs ${missing}, which is missing or not accessible: run flotilla cert store ${config.id} --processes ${count}, and install the new files`;
    return { at, problem };
  }
  return undefined;
}

/** Returns how many stores can start. A missing certificate is an error, unless `auto` would add that store now. */
export function certifiedCount(config: StoreConfig, count: number, warn: (message: string) => void): number {
  const first = count === 1 ? undefined : uncertified(config, count);
  if (first === undefined) return count;
  const { at, problem } = first;
  const isNew = at > 0 && processDirectories(config.data).every(({ number }) => number <= at);
  if (config.processes !== 'auto' || !isNew) throw new CommandFailure(problem);
  warn(`running only ${at} of ${count} stores, because ${problem}. Then restart this command`);
  return at;
}

/**
 * The commands of the stores of `--processes`. Each store reads the settings file and the environment itself, so one
 * that restarts no longer has a `bootstrap` that was deleted meanwhile.
 */
export function launchesOf(
  config: StoreConfig,
  count: number,
  options: Options,
  file: string | undefined,
): StoreLaunch[] {
  if (file !== undefined && !statSync(resolvePath(file)).isFile())
    throw new CommandFailure(
      `${file} is not a regular file, but each of the ${count} stores must read it: save the settings to a file`,
    );
  return planProcesses(config, count).map((own, at) => {
    const values: Options = { ...options, ...own };
    const flags = ['config', ...settingNames].flatMap((name) => {
      const value = values[name];
      if (value === undefined) return [];
      return typeof value === 'string' ? `--${kebab(name)}=${value}` : `--${kebab(name)}`;
    });
    return {
      id: own.id,
      address: own.advertise ?? own.listen,
      data: own.data,
      args: ['store', ...flags],
      isOptional: config.processes === 'auto' && at > 0,
    };
  });
}
