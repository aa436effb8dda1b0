import { formatList } from '@flotilla/base';
import { parseS3Location } from '@flotilla/server/objects';
import type { Options } from '../command-spec.ts';
import { flagOf, integerOption } from '../commands/arguments.ts';
import { CommandFailure } from '../failure.ts';
import { STORES_MIN } from '../scale/kubernetes/pods.ts';

/** Checks the options of `flotilla kubernetes`. */

/** `kubectl apply` copies a secret into an annotation, which holds 256 KiB. */
const CERTIFICATES_MAX = 128;
const CERTIFICATES_DEFAULT = 12;
/** The smallest container that "Memory" in docs/reference/limits.md recommends. */
const MEMORY_MEBIBYTES_MIN = 1_280;
const STORAGE_MEBIBYTES_MIN = 1_024;
export const CA_DAYS = 3_650;

const NAMESPACE = /^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/;
const OBJECT_NAME = /^[a-z\d](?:[a-z\d.-]{0,251}[a-z\d])?$/;
const IMAGE =
  /^((?:[\w.-]+(?::\d+)?\/)?[a-z\d][a-z\d._-]*(?:\/[a-z\d][a-z\d._-]*)*)(?::(\w[\w.-]{0,127}))?(?:@(sha256:[\da-f]{64}))?$/;
const CORES = /^(?=.*[1-9])(?:\d+m|\d+(?:\.\d{1,3})?)$/;
const SIZE = /^(\d+(?:\.\d+)?)([MGT])(i?)$/;

export interface Settings {
  readonly namespace: string;
  /** In the terms of kustomize. */
  readonly image: Readonly<Record<'newName' | 'newTag' | 'digest', string | undefined>>;
  readonly backup: string;
  readonly stores: number;
  readonly maxStores: number;
  readonly days: number;
  readonly cpu: string;
  readonly memory: string;
  readonly storage: string;
  readonly storageClass: string | undefined;
  readonly hasPrometheusOperator: boolean;
}

function matchOption(options: Options, name: string, pattern: RegExp, form: string): RegExpExecArray {
  const match = pattern.exec(String(options[name]));
  if (match !== null) return match;
  throw new CommandFailure(`${flagOf(name)}: "${options[name]}" is not valid: use ${form}`);
}

function sizeOption(options: Options, name: string, mebibytesMin: number): string {
  const [text, count, unit = '', binary] = matchOption(options, name, SIZE, 'a Kubernetes size, like 8Gi');
  const bytes = Number(count) * (binary ? 1_024 : 1_000) ** (2 + 'MGT'.indexOf(unit));
  if (bytes >= mebibytesMin * 2 ** 20) return text;
  throw new CommandFailure(
    `${flagOf(name)}: ${text} is too small for a store: use at least ${mebibytesMin}Mi`,
  );
}

function backupOption(text: string): string {
  if (/^\P{C}+$/u.test(text) && parseS3Location(text, 'backup location') !== undefined) return text;
  throw new CommandFailure('--backup must have the form s3://BUCKET/PREFIX, because pods share no directory');
}

export function daysOption(options: Options): number {
  return integerOption({ days: 365, ...options }, 'days', 1, CA_DAYS);
}

export function maxStoresOption(options: Options, min: number, fallback: number): number {
  const maxStores = Math.min(fallback, CERTIFICATES_MAX);
  return integerOption({ maxStores, ...options }, 'maxStores', min, CERTIFICATES_MAX);
}

export function settingsOf(given: Options): Settings {
  const missing = ['namespace', 'image', 'backup'].filter((name) => given[name] === undefined);
  if (missing.length > 0)
    throw new CommandFailure(`kubernetes init needs ${formatList(missing.map(flagOf))}`);
  const options: Options = { stores: STORES_MIN, cpu: '2', memory: '4Gi', storage: '50Gi', ...given };
  const stores = integerOption(options, 'stores', STORES_MIN, CERTIFICATES_MAX);
  const [, newName, newTag, digest] = matchOption(options, 'image', IMAGE, 'the form REGISTRY/NAME[:TAG]');
  return {
    namespace: matchOption(options, 'namespace', NAMESPACE, '1 to 63 of a-z, 0-9 and inner hyphens')[0],
    image: { newName, newTag, digest },
    backup: backupOption(String(options.backup)),
    stores,
    maxStores: maxStoresOption(options, stores, Math.max(2 * stores, CERTIFICATES_DEFAULT)),
    days: daysOption(options),
    cpu: matchOption(options, 'cpu', CORES, 'a number of cores, like 4 or 500m')[0],
    memory: sizeOption(options, 'memory', MEMORY_MEBIBYTES_MIN),
    storage: sizeOption(options, 'storage', STORAGE_MEBIBYTES_MIN),
    storageClass:
      options.storageClass === undefined
        ? undefined
        : matchOption(options, 'storageClass', OBJECT_NAME, 'a name from kubectl get storageclass')[0],
    hasPrometheusOperator: options.prometheusOperator === true,
  };
}
