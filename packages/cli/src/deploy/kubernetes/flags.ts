import { quote } from '@flotilla/base';
import { STORES_MIN } from '../../cluster/scale/kubernetes/pods.ts';
import { integerIn, type Parser } from '../../framework/arguments.ts';
import { CommandFailure } from '../../framework/failure.ts';
import type { Flags, OptionsOf } from '../../framework/flags.ts';

/** `kubectl apply` copies a secret into an annotation, which holds 256 KiB. */
export const CERTIFICATES_MAX = 128;
/** The smallest container that "Memory" in docs/reference/limits.md recommends. */
const MEMORY_MEBIBYTES_MIN = 512;
const STORAGE_MEBIBYTES_MIN = 1_024;
export const CA_DAYS = 3_650;

const NAMESPACE = /^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/;
const OBJECT_NAME = /^[a-z\d](?:[a-z\d.-]{0,251}[a-z\d])?$/;
const LABEL =
  /^((?:[a-z\d](?:[a-z\d.-]{0,251}[a-z\d])?\/)?[A-Za-z\d](?:[\w.-]{0,61}[A-Za-z\d])?)=([A-Za-z\d](?:[\w.-]{0,61}[A-Za-z\d])?)$/;
const IMAGE =
  /^((?:[\w.-]+(?::\d+)?\/)?[a-z\d][a-z\d._-]*(?:\/[a-z\d][a-z\d._-]*)*)(?::(\w[\w.-]{0,127}))?(?:@(sha256:[\da-f]{64}))?$/;
const CORES = /^(?=.*[1-9])(?:\d+m|\d+(?:\.\d{1,3})?)$/;
const SIZE = /^(\d+(?:\.\d+)?)([MGT])(i?)$/;

function matchOf(text: string, flag: string, pattern: RegExp, form: string): RegExpExecArray {
  const match = pattern.exec(text);
  if (match !== null) return match;
  throw new CommandFailure(`${flag}: ${quote(text)} is not valid: use ${form}`);
}

function matching(pattern: RegExp, form: string): Parser<string> {
  return (text, flag) => matchOf(text, flag, pattern, form)[0];
}

function sizeFrom(mebibytesMin: number): Parser<string> {
  return (text, flag) => {
    const [, count, unit = '', binary] = matchOf(text, flag, SIZE, 'a Kubernetes size, like 8Gi');
    const bytes = Number(count) * (binary ? 1_024 : 1_000) ** (2 + 'MGT'.indexOf(unit));
    if (bytes >= mebibytesMin * 2 ** 20) return text;
    throw new CommandFailure(`${flag}: ${text} is too small for a store: use at least ${mebibytesMin}Mi`);
  };
}

function imageOf(text: string, flag: string): Record<'newName' | 'newTag' | 'digest', string | undefined> {
  const [, newName, newTag, digest] = matchOf(text, flag, IMAGE, 'the form REGISTRY/NAME[:TAG]');
  return { newName, newTag, digest };
}

function labelsOf(text: string, flag: string): Record<string, string> {
  const pairs = text
    .split(',')
    .map((label) => matchOf(label, flag, LABEL, 'labels like release=prometheus,team=shop'));
  return Object.fromEntries(pairs.map(([, name, value]) => [name, value]));
}

export const initFlags = {
  namespace: [
    '--namespace <name>',
    'the Kubernetes namespace (required)',
    { parse: matching(NAMESPACE, '1 to 63 of a-z, 0-9 and inner hyphens') },
  ],
  image: [
    '--image <name>',
    'the container image (required); without a tag, the version of the manifests',
    { parse: imageOf },
  ],
  imagePullSecret: [
    '--image-pull-secret <name>',
    'a secret in the namespace with the credentials of the registry',
    { parse: matching(OBJECT_NAME, 'the name of a secret') },
  ],
  backup: ['--backup <url>', 'the destination of restore points, as s3://BUCKET/PREFIX (required)'],
  backupEnv: [
    '--backup-env <file>',
    'AWS_ variables for the destination, as lines of NAME=VALUE; - is standard input',
  ],
  s3Ca: ['--s3-ca <file>', 'CA certificates of the S3 server (default: AWS_CA_BUNDLE in --backup-env)'],
  encryptionKey: ['--encryption-key <file>', 'the key of existing backups (default: a new key)'],
  stores: [
    '--stores <n>',
    'number of stores (default: 3)',
    { parse: integerIn(STORES_MIN, CERTIFICATES_MAX) },
  ],
  layout: [
    '--layout <layout>',
    'how the cluster assigns keys to shards (default: hash)',
    { choices: ['hash', 'range'] },
  ],
  cpu: [
    '--cpu <cores>',
    'CPU request of each store, like 4 or 500m (default: 2)',
    { parse: matching(CORES, 'a number of cores, like 4 or 500m') },
  ],
  memory: [
    '--memory <size>',
    'memory of each store, at least 512Mi (default: 4Gi)',
    { parse: sizeFrom(MEMORY_MEBIBYTES_MIN) },
  ],
  storage: [
    '--storage <size>',
    'volume size of each store (default: 50Gi)',
    { parse: sizeFrom(STORAGE_MEBIBYTES_MIN) },
  ],
  storageClass: [
    '--storage-class <name>',
    "class of the volumes (default: Kubernetes' default class)",
    { parse: matching(OBJECT_NAME, 'a name from kubectl get storageclass') },
  ],
  prometheusOperator: ['--prometheus-operator', 'add PodMonitors and a PrometheusRule'],
  monitorLabels: [
    '--monitor-labels <labels>',
    'labels by which Prometheus selects those objects, like release=prometheus; implies --prometheus-operator',
    { parse: labelsOf },
  ],
} as const satisfies Flags;

export const certificateFlags = {
  maxStores: [
    '--max-stores <n>',
    'issue certificates for this many stores (default for init: twice --stores, and at least 12)',
  ],
  days: ['--days <n>', 'validity of the certificates (default: 365)', { parse: integerIn(1, CA_DAYS) }],
} as const satisfies Flags;

export type KubernetesOptions = OptionsOf<typeof initFlags & typeof certificateFlags>;
