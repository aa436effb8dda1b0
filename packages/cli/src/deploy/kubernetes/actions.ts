import { randomBytes } from 'node:crypto';
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { shell, withPath } from '@flotilla/base';
import { readTextFile } from '@flotilla/server/texts';
import { CommandFailure } from '../../framework/failure.ts';
import { parseOption } from '../../framework/globals.ts';
import { secretPathOf } from '../../framework/secret-path.ts';
import { readEncryptionKeys } from '../../recovery/destination/encryption-keys.ts';
import { version } from '../../version.ts';
import { parseBackupEnvironment } from './backup-environment.ts';
import { exists } from './exists.ts';
import type { KubernetesOptions } from './flags.ts';
import { copyManifests, hasManifests, versionOfManifests } from './manifests.ts';
import { overlayText, PER_NAMESPACE, S3_AUTHORITY_FILE } from './overlay.ts';
import { readS3Authority } from './s3-authority.ts';
import {
  createSecrets,
  issueCertificates,
  listsNamespace,
  readInstallationId,
  readScope,
} from './secrets.ts';
import { DAYS_DEFAULT, maxStoresOption, settingsOf } from './settings.ts';

/** The actions of `flotilla kubernetes` (docs/internals/kubernetes.md). None of them contacts a cluster. */

interface Report {
  /** Printed with `--json`. The field names are a public interface. */
  readonly result: object;
  readonly lines: readonly string[];
  readonly warnings?: readonly string[];
}

type Action = (directory: string, options: KubernetesOptions) => Promise<Report>;

const unusedName = (path: string, kind: string): string =>
  `${resolve(path)}.${kind}-${randomBytes(4).toString('hex')}`;

/** The directory appears whole or not at all. */
async function createDirectory<T>(path: string, fill: (partial: string) => T | Promise<T>): Promise<T> {
  const partial = unusedName(path, 'partial');
  mkdirSync(dirname(partial), { recursive: true });
  mkdirSync(partial);
  try {
    const result = await fill(partial);
    renameSync(partial, path);
    return result;
  } catch (error) {
    throw withPath(error, path);
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
}

function scriptOf(directory: string, name: string): string {
  return join(directory, 'deploy', 'scripts', `${name}.sh`);
}

/** Git has this copy of the ID, so that the scripts can check it in a clone. Secrets that were copied by mistake do not replace it. */
function writeInstallationId(directory: string, id: string): void {
  const file = join(directory, 'installation-id');
  if (!exists(file)) writeFileSync(file, `${id}\n`);
}

function certificatesText(maxStores: number, expires: string): string {
  return `certificates for the gateways and up to ${maxStores} stores, valid until ${expires.slice(0, 10)}`;
}

const ADVICE_FOR_0_6 = 'see "Directories of version 0.6.0" in docs/operations/kubernetes.md';

function namespaceWarnings(secrets: string): string[] {
  if (!listsNamespace(secrets)) return [];
  return [
    `${secrets} contains the namespace, so kubectl apply can remove its labels unless you add -l app.kubernetes.io/name=flotilla: ${ADVICE_FOR_0_6}`,
  ];
}

function* overlayWarnings(path: string, text: string): Generator<string> {
  const settings = text.replaceAll(/#.*/g, '');
  if (/\b(?:newTag|digest):/.test(settings))
    yield `${path} sets the tag or digest of an image: change it to that of version ${version}`;
  if (!settings.includes(PER_NAMESPACE))
    yield `${path} shares its admission policies and its cluster role with any other installation, so kubectl delete -k would delete theirs too: ${ADVICE_FOR_0_6}`;
}

const init: Action = async (directory, options) => {
  const settings = settingsOf(options);
  if (exists(directory))
    throw new CommandFailure(
      `${directory} already exists, and nothing was written. If it holds an installation, keep it, because its keys cannot be created again: edit its kustomization.yaml or secrets/backup.env, and continue with its deploy/scripts/install.sh. For another cluster, name a new directory, namespace and backup destination`,
    );
  const { backupEnv, encryptionKey } = options;
  if (backupEnv === '-' && encryptionKey === '-')
    throw new CommandFailure(
      '--backup-env and --encryption-key cannot both read standard input: name a file for one',
    );
  const { variables, caBundle, warnings } = parseBackupEnvironment(
    backupEnv === undefined
      ? ''
      : readTextFile(parseOption('--backup-env', () => secretPathOf('--backup-env', backupEnv))),
  );
  const caFile = options.s3Ca ?? caBundle;
  const caSource = options.s3Ca === undefined ? 'AWS_CA_BUNDLE in --backup-env' : '--s3-ca';
  const authority = caFile === undefined ? undefined : readS3Authority(caSource, caFile);
  const encryptionKeys = encryptionKey === undefined ? undefined : await readEncryptionKeys(encryptionKey);
  const expires = await createDirectory(directory, async (partial) => {
    // First, so that Git also ignores the secrets of a command that was killed.
    writeFileSync(join(partial, '.gitignore'), '/secrets\n/safety-copy\n/deploy.*\n');
    writeFileSync(join(partial, 'kustomization.yaml'), overlayText(settings, authority !== undefined));
    if (authority !== undefined) writeFileSync(join(partial, S3_AUTHORITY_FILE), authority);
    copyManifests(join(partial, 'deploy'));
    await createSecrets(join(partial, 'secrets'), settings, variables, encryptionKeys);
    const scope = { ...settings, installationId: randomBytes(8).toString('hex'), hasNamespaceObject: false };
    writeInstallationId(partial, scope.installationId);
    return issueCertificates(join(partial, 'secrets'), scope, settings.days);
  });
  const { namespace, maxStores } = settings;
  const secrets = join(directory, 'secrets');
  const lines = [
    `wrote ${directory}, with ${certificatesText(maxStores, expires)}`,
    '',
    `Git ignores ${secrets}. Keep a copy of it outside Kubernetes and the backup destination:`,
    '  without backup-encryption.key, the backups cannot be restored',
    '  without ca.key, the certificates cannot be renewed',
    '',
    'To install a new cluster, run:',
    shell`  ${scriptOf(directory, 'install')} -n ${namespace} ${directory}`,
  ];
  return { result: { directory, secrets, maxStores, expires }, lines, warnings };
};

const renew: Action = async (directory, options) => {
  const secrets = join(directory, 'secrets');
  const scope = readScope(secrets);
  const maxStores = maxStoresOption(options, scope.maxStores, scope.maxStores);
  const expires = await issueCertificates(secrets, { ...scope, maxStores }, options.days ?? DAYS_DEFAULT);
  const lines = [
    `wrote ${certificatesText(maxStores, expires)}`,
    'The next command applies all secrets. Do not run it with an outdated copy, which would bring back revoked tokens.',
    shell`Update your copy of the secrets, and run: kubectl apply -k ${secrets} -l app.kubernetes.io/name=flotilla`,
  ];
  return { result: { directory, secrets, maxStores, expires }, lines, warnings: namespaceWarnings(secrets) };
};

const upgrade: Action = async (directory) => {
  const overlay = join(directory, 'kustomization.yaml');
  const text = exists(overlay) ? readTextFile(overlay) : '';
  if (!/(?<!\.\.\/)deploy\/overlays\/production/.test(text))
    throw new CommandFailure(
      `${directory} is not an installation: name the directory that kubernetes init wrote`,
    );
  const deploy = join(directory, 'deploy');
  const current = hasManifests(directory) ? versionOfManifests(deploy) : undefined;
  if (current !== undefined && current.localeCompare(version, 'en', { numeric: true }) > 0)
    throw new CommandFailure(
      `${deploy} has version ${current}, but this command has ${version}: install the version to upgrade to`,
    );
  const installationId = readInstallationId(join(directory, 'secrets'));
  if (installationId !== undefined) writeInstallationId(directory, installationId);
  // Someone may have edited these files.
  const previous = exists(deploy) ? unusedName(deploy, 'previous') : undefined;
  await createDirectory(deploy, (partial) => {
    copyManifests(partial);
    if (previous !== undefined) renameSync(deploy, previous);
  });
  const lines = [
    `wrote the manifests of version ${version} to ${deploy}`,
    ...(previous === undefined ? [] : [`The previous ones are in ${previous}, which you may delete.`]),
    shell`Review the changes, and run: ${scriptOf(directory, 'upgrade')} -n NAMESPACE ${directory}`,
  ];
  const warnings = [...overlayWarnings(overlay, text), ...namespaceWarnings(join(directory, 'secrets'))];
  return { result: { directory, version, previous }, lines, warnings };
};

export const kubernetesActions: Readonly<Record<'init' | 'renew' | 'upgrade', Action>> = {
  init,
  renew,
  upgrade,
};
