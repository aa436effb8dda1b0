import { createRequire } from 'node:module';
import { type ErrorDetails, UsageError } from '@flotilla/base';
import type * as Yaml from 'yaml';
import {
  crossValidate,
  environmentName,
  kebab,
  type SettingError,
  type StoreConfig,
  settingNames,
  settings,
} from './settings.ts';
import { nearest } from './texts.ts';

/** Precedence: flag, environment, file, default. Errors name the source of the value. */

export interface ConfigSources {
  /** Raw values by setting name. Boolean flags may be `true`. */
  readonly flags: Readonly<Record<string, string | boolean | undefined>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly file: { readonly path: string; readonly text: string } | undefined;
}

export interface LoadedConfig {
  readonly config: StoreConfig;
  /** Where each value came from: `--listen`, `FLOTILLA_LISTEN`, `store.yaml:3: listen`, `default`. */
  readonly origins: { readonly [K in keyof StoreConfig]: string };
}

const required: Readonly<Partial<Record<keyof StoreConfig, string>>> = {
  id: 'specify a permanent store ID, like s1',
  data: 'specify the data directory',
};

interface RawValue {
  readonly value: unknown;
  readonly origin: string;
}

function settingsError(mistakes: readonly string[], details: ErrorDetails = {}): UsageError {
  return new UsageError(mistakes.join('\n'), { ...details, mistakes });
}

/** Returns the file's values and their locations. Throws unless it is a mapping of known settings. */
function readFile(path: string, text: string): ReadonlyMap<string, RawValue> {
  // Loaded lazily, because the parser has about seventy modules.
  const yaml: typeof Yaml = createRequire(import.meta.url)('yaml');
  const { isMap, isScalar, LineCounter, parseDocument, visit } = yaml;
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false });
  const place = (offset: number): string => `${path}:${lines.linePos(offset).line}`;
  const [fault] = document.errors;
  if (fault !== undefined) {
    throw settingsError([`${place(fault.pos[0])}: invalid YAML: ${fault.message}`], { path });
  }
  const found = new Map<string, RawValue>();
  if (document.contents === null) return found;
  if (!isMap(document.contents)) {
    throw settingsError([`${path}:1: expected one setting per line, like "listen: 127.0.0.1:7401"`], {
      path,
    });
  }
  // Keep scalars as source text. YAML would turn the ID `007` into 7 and the zone `1.10` into 1.1.
  visit(document, {
    Scalar: (_key, node) => {
      if (node.value !== null) node.value = node.source;
    },
  });
  const known = settingNames.map(kebab);
  const mistakes: string[] = [];
  for (const { key, value } of document.contents.items) {
    const name = isScalar(key) ? String(key.value) : '?';
    const offset = (key as { readonly range?: readonly number[] | null }).range?.[0] ?? 0;
    const origin = `${place(offset)}: ${name}`;
    if (!known.includes(name)) {
      const near = nearest(name, known);
      const advice = near === undefined ? `valid settings are ${known.join(', ')}` : `did you mean ${near}?`;
      mistakes.push(`${origin}: no such setting; ${advice}`);
      continue;
    }
    const node = value as { toJSON?: () => unknown } | null;
    found.set(name, { value: isScalar(value) ? value.value : node?.toJSON?.(), origin });
  }
  if (mistakes.length > 0) throw settingsError(mistakes, { path });
  return found;
}

function find(
  name: keyof StoreConfig,
  sources: ConfigSources,
  file: ReadonlyMap<string, RawValue>,
): RawValue | undefined {
  const flag = sources.flags[name];
  if (flag !== undefined) return { value: String(flag), origin: `--${kebab(name)}` };
  const variable = environmentName(name);
  const environment = sources.environment[variable];
  // Manifests often use an empty variable to mean unset.
  if (environment !== undefined && environment !== '') return { value: environment, origin: variable };
  const inFile = file.get(kebab(name));
  if (inFile !== undefined) return inFile;
  const { fallback } = settings[name];
  return fallback === undefined ? undefined : { value: fallback, origin: 'default' };
}

/** A message that quotes a carriage return would not show it. */
function causeOf({ value }: RawValue, issues: readonly { readonly message: string }[]): string {
  const cause = issues.map(({ message }) => message).join('; ');
  return typeof value === 'string' && value.endsWith('\r') && !cause.includes('carriage return')
    ? 'the value ends with a carriage return: save the file that sets it with LF line endings'
    : cause;
}

/** Throws a {@link UsageError} with one line per invalid setting. */
export function loadConfig(sources: ConfigSources): LoadedConfig {
  const file = sources.file === undefined ? new Map() : readFile(sources.file.path, sources.file.text);
  const values: Record<string, unknown> = {};
  const origins: Record<string, string> = {};
  const mistakes: string[] = [];
  for (const name of settingNames) {
    const found = find(name, sources, file);
    origins[name] = found?.origin ?? 'not given';
    if (found === undefined) {
      values[name] = undefined;
      const missing = required[name];
      if (missing !== undefined) mistakes.push(`--${name} is missing: ${missing}`);
      continue;
    }
    const result = settings[name].schema.safeParse(found.value);
    if (result.success) values[name] = result.data;
    else mistakes.push(`${found.origin}: ${causeOf(found, result.error.issues)}`);
  }
  if (mistakes.length > 0) throw settingsError(mistakes);
  const config = values as unknown as StoreConfig;
  const errors: SettingError[] = [...crossValidate(config)];
  if (config.layout === 'range' && origins.shards !== 'default' && config.shards !== 1) {
    const text = 'the range layout starts with one shard, which splits as it grows: remove this setting';
    errors.push({ setting: 'shards', text });
  }
  const conflicts = errors.map(({ setting, text }) => {
    const origin = origins[setting] as string;
    return `${origin === 'default' || origin === 'not given' ? `--${kebab(setting)}` : origin}: ${text}`;
  });
  if (conflicts.length > 0) throw settingsError(conflicts);
  return { config, origins: origins as LoadedConfig['origins'] };
}
