import { formatList } from '@flotilla/base';
import { parseS3Location } from '@flotilla/server/objects';
import { STORES_MIN } from '../../cluster/scale/kubernetes/pods.ts';
import { flagOf, integerOf } from '../../framework/arguments.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { CERTIFICATES_MAX, type KubernetesOptions } from './flags.ts';

/** Checks the options of `flotilla kubernetes`. */

export const DAYS_DEFAULT = 365;
const CERTIFICATES_DEFAULT = 12;

export interface Settings {
  readonly namespace: string;
  /** In the terms of kustomize. */
  readonly image: Readonly<Record<'newName' | 'newTag' | 'digest', string | undefined>>;
  readonly imagePullSecret: string | undefined;
  readonly backup: string;
  readonly stores: number;
  readonly layout: KubernetesOptions['layout'];
  readonly maxStores: number;
  readonly days: number;
  readonly cpu: string;
  readonly memory: string;
  readonly storage: string;
  readonly storageClass: string | undefined;
  readonly hasPrometheusOperator: boolean;
  readonly monitorLabels: KubernetesOptions['monitorLabels'];
}

function backupOption(text: string): string {
  if (/^\P{C}+$/u.test(text) && parseS3Location(text, 'backup location') !== undefined) return text;
  throw new CommandFailure('--backup must have the form s3://BUCKET/PREFIX, because pods share no directory');
}

export function maxStoresOption(options: KubernetesOptions, min: number, fallback: number): number {
  const maxStores = Math.min(fallback, CERTIFICATES_MAX);
  return integerOf(options.maxStores ?? String(maxStores), '--max-stores', min, CERTIFICATES_MAX);
}

export function settingsOf(options: KubernetesOptions): Settings {
  const { namespace, image, backup, stores = STORES_MIN } = options;
  if (namespace === undefined || image === undefined || backup === undefined) {
    const missing = (['namespace', 'image', 'backup'] as const).filter((name) => options[name] === undefined);
    throw new CommandFailure(`kubernetes init needs ${formatList(missing.map(flagOf))}`);
  }
  return {
    namespace,
    image,
    imagePullSecret: options.imagePullSecret,
    backup: backupOption(backup),
    stores,
    layout: options.layout,
    maxStores: maxStoresOption(options, stores, Math.max(2 * stores, CERTIFICATES_DEFAULT)),
    days: options.days ?? DAYS_DEFAULT,
    cpu: options.cpu ?? '2',
    memory: options.memory ?? '4Gi',
    storage: options.storage ?? '50Gi',
    storageClass: options.storageClass,
    hasPrometheusOperator: options.prometheusOperator || options.monitorLabels !== undefined,
    monitorLabels: options.monitorLabels,
  };
}
