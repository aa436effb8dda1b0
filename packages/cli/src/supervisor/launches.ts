import { existsSync, statSync } from 'node:fs';
import { kebab, planProcesses, type StoreConfig, settingNames } from '@flotilla/server/config';
import { resolvePath } from '@flotilla/server/texts';
import type { Options } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import type { StoreLaunch } from './store-process.ts';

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
  return planProcesses(config, count).map((own) => {
    const missing = [own.tlsCert, own.tlsKey].find((path) => path !== undefined && !existsSync(path));
    if (missing !== undefined) {
      throw new CommandFailure(
        `store ${own.id} needs ${missing}, which is missing or not accessible: run flotilla cert store ${config.id} --processes ${count}, and install the new files`,
      );
    }
    const values: Options = { ...options, ...own };
    const flags = ['config', ...settingNames].flatMap((name) => {
      const value = values[name];
      if (value === undefined) return [];
      return typeof value === 'string' ? `--${kebab(name)}=${value}` : `--${kebab(name)}`;
    });
    return { id: own.id, address: own.advertise ?? own.listen, data: own.data, args: ['store', ...flags] };
  });
}
