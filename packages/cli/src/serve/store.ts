import { isUtf8 } from 'node:buffer';
import { readFileSync, statSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { resolve } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { quote, usingFile } from '@flotilla/base';
import type { StoreConfig } from '@flotilla/server/config';
import { warnOfPath } from '@flotilla/server/internal/path-mistakes';
import { ignoreInGit, processDirectories, resolvePath, VARIABLE } from '@flotilla/server/texts';
import { Option } from 'commander';
import { decodeInput } from '../data/transfer/decode.ts';
import { defineCommand } from '../framework/command-spec.ts';
import { CommandFailure, QuietExit } from '../framework/failure.ts';
import type { Options } from '../framework/flags.ts';
import { type Environment, variable } from '../framework/globals.ts';
import { Machine, supervisedFailure } from './supervisor/machine.ts';

/** The `store` command. Its flags are generated from the server's settings table. */

async function readConfigFile(path: string | undefined): Promise<{ path: string; text: string } | undefined> {
  if (path === undefined) return undefined;
  const bytes = usingFile(path, () => readFileSync(resolvePath(path)));
  try {
    const text = await buffer(decodeInput(Readable.from([bytes])));
    if (!isUtf8(text)) throw new Error('the text is not UTF-8: save it as UTF-8');
    return { path, text: text.toString() };
  } catch (error) {
    throw new CommandFailure(`${path}: ${(error as Error).message}`);
  }
}

async function readConfig(
  options: Options,
  environment: Environment,
  path: string | undefined,
): Promise<StoreConfig> {
  const { loadConfig } = await import('@flotilla/server/config');
  try {
    const flags = options as Record<string, string | boolean | undefined>;
    return loadConfig({ flags, environment, file: await readConfigFile(path) }).config;
  } catch (error) {
    const { mistakes } = (error as { details?: { mistakes?: readonly string[] } }).details ?? {};
    if (mistakes === undefined) throw error;
    const head = mistakes.length === 1 ? '' : `${mistakes.length} settings are invalid:\n`;
    throw new CommandFailure(`${head}${mistakes.join('\n')}`);
  }
}

/** Returns the number of stores to run. Throws if that would omit one that holds replicas. */
async function checkedCount(config: StoreConfig, warn: (message: string) => void): Promise<number> {
  const { processCount } = await import('@flotilla/server/config');
  const { certifiedCount } = await import('./supervisor/launches.ts');
  const count = certifiedCount(config, processCount(config), warn);
  // A supervisor does not otherwise load the server.
  if (processDirectories(config.data).some(({ number }) => number > count))
    await (await import('@flotilla/server')).checkOmittedStores(config, count);
  return count;
}

/** Whether the file alone would start this store, or its supervisor, which derives the store's flags. */
async function hasAllSettings(path: string, config: StoreConfig, isSupervised: boolean): Promise<boolean> {
  const alone = await readConfig({}, {}, path).catch(() => undefined);
  return isSupervised ? (alone?.processes ?? 1) !== 1 : isDeepStrictEqual(alone, config);
}

export const storeCommand = defineCommand({
  usage: 'store',
  summary: 'run a store (one server process of a cluster) until SIGTERM',
  examples: [
    'store --id s4 --listen 127.0.0.1:7404 --data ./s4 --join 127.0.0.1:7401',
    'store --config s4.yaml --log-level debug',
  ],
  input: [
    'The file of --config has the names of the flags, including region, tls-ca,',
    'tls-cert, tls-key, tls-post-quantum and token-file:',
    '  id: s4',
    '  data: /var/lib/flotilla',
    '  join: [10.0.0.1:7401, 10.0.0.2:7401]',
  ],
  flags: {
    config: [
      '--config <file>',
      'YAML settings file; variables override it, and flags override both (FLOTILLA_CONFIG)',
    ],
    exitWithParent: [
      '--exit-with-parent',
      'run one supervised store, and stop when standard input closes',
      { hidden: true },
    ],
    logFd: ['--log-fd <n>', 'log to this inherited descriptor', { hidden: true, parse: Number }],
    dev: ['--dev', 'the store belongs to flotilla dev', { hidden: true }],
  },
  async prepare(command) {
    const { environmentName, kebab, settingNames, settings } = await import('@flotilla/server/config');
    for (const name of settingNames) {
      // The region, TLS and token flags already exist as global options, with the same environment variables.
      if (command.parent?.options.some(({ long }) => long === `--${kebab(name)}`)) continue;
      const { placeholder, help, fallback } = settings[name];
      const flag =
        placeholder === undefined ? `--${kebab(name)}` : `--${kebab(name)} <${placeholder.toLowerCase()}>`;
      const defaultText =
        fallback === undefined || fallback === '' || fallback === 'false' ? '' : `; default ${fallback}`;
      command.addOption(new Option(flag, `${help} (${environmentName(name)}${defaultText})`));
    }
  },
  inapplicable: () => [
    [['endpoints', 'clusterId', 'timeout'], 'to store, which finds its cluster through --join'],
  ],
  async run({ io, output }, _args, options) {
    const path = options.config ?? variable(io.environment, 'FLOTILLA_CONFIG');
    const config = await readConfig(options, io.environment, path);
    const warn = (message: string): void => output.warn(message);
    // Not an error: an existing store must still start.
    for (const name of ['zone', 'node'] as const) {
      if (!VARIABLE.test(config[name] ?? '')) continue;
      warn(
        `the ${name} ${quote(config[name])} is used as written, because variables are not expanded: set FLOTILLA_${name.toUpperCase()} instead`,
      );
    }
    const isSupervised = options.exitWithParent;
    if (!isSupervised) warnOfPath(config.data, warn);
    const count = isSupervised ? 1 : await checkedCount(config, warn);
    if (count > 1) {
      const { launchesOf } = await import('./supervisor/launches.ts');
      const launches = launchesOf(config, count, options, path);
      // The first store would not find its directory empty, because it holds those of the others.
      const { createDirectory } = await import('@flotilla/server/objects');
      await createDirectory(resolve(config.data));
      ignoreInGit(config.data);
      return new Machine(launches, config.drainTimeout, output).run();
    }
    const { runStoreProcess } = await import('@flotilla/server');
    const { consolePages } = await import('@flotilla/console');
    // Flush now, because a store rarely exits in a way that flushes the cache.
    flushCompileCache();
    // A pipe can be read only once.
    const hasFile = path !== undefined && statSync(resolvePath(path)).isFile();
    const exitCode = await runStoreProcess(config, {
      announce: (event, fields, text) => {
        void (output.json ? output.value({ event, ...fields }) : output.line(text)).then(() =>
          output.flush(),
        );
      },
      pages: consolePages(),
      parent: isSupervised ? io.stdin : undefined,
      logFd: options.logFd,
      isDev: options.dev,
      ...(hasFile && {
        readSettings: () => readConfig(options, io.environment, path),
        settingsFile: {
          path: resolve(resolvePath(path)),
          isComplete: await hasAllSettings(path, config, isSupervised),
        },
      }),
    }).catch((error: unknown) => {
      throw isSupervised && !options.dev ? supervisedFailure(error) : error;
    });
    if (exitCode !== 0) throw new QuietExit(exitCode as 1);
  },
});
