import { isIP } from 'node:net';
import { formatChoices, formatList, isStoreId, quote } from '@flotilla/base';
import { PROCESSES_MAX, processId, resolvePath } from '@flotilla/server/texts';
import { integerIn, oneOf } from '../../framework/arguments.ts';
import { type ActionSpec, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { type Flags, isGiven, type OptionsOf } from '../../framework/flags.ts';
import { offline } from '../../framework/inapplicable-flags.ts';
import type { Issued } from './issue.ts';
import { KeyDirectory } from './key-directory.ts';
import type { Algorithm } from './x509.ts';

const CA_DAYS = 3_650;
const LEAF_DAYS = 365;
const DAYS_MAX = 36_500;
const DEFAULT_CLUSTER = 'flotilla';

const NAMES = '<names...>';

const actions = {
  ca: { summary: 'create a certificate authority', options: ['dir', 'cluster', 'days', 'algorithm'] },
  store: {
    argument: NAMES,
    summary: 'issue store certificates',
    options: ['dir', 'cluster', 'days', 'hosts', 'processes'],
  },
  client: {
    argument: NAMES,
    summary: 'issue client certificates',
    options: ['dir', 'cluster', 'days', 'hosts'],
  },
  renew: { argument: NAMES, summary: 'issue certificates again', options: ['dir', 'days', 'processes'] },
  'backup-key': { summary: 'create keys that sign and verify backups', options: ['dir'] },
  'encryption-key': { summary: 'create a key that encrypts backups', options: ['dir'] },
} satisfies Record<string, ActionSpec>;
type Action = keyof typeof actions;

function actionOf(text: string, options: CertOptions): Action {
  if (!Object.hasOwn(actions, text))
    throw new CommandFailure(
      `unknown action ${quote(text)}: use cert ${formatChoices(Object.keys(actions))}`,
    );
  const allowed = actions[text as Action].options;
  const stray = Object.values(actions)
    .flatMap((action) => action.options)
    .find((name) => isGiven(options, name) && !allowed.includes(name));
  if (stray !== undefined) throw new CommandFailure(`--${stray} is not an option of cert ${text}`);
  return text as Action;
}

function nameOf(text: string): string {
  if (isStoreId(text)) return text;
  throw new CommandFailure(
    `${quote(text)} is not a name: use 1 to 64 of a-z A-Z 0-9 . _ -, starting with a letter or digit`,
  );
}

function namesOf(words: readonly string[], options: CertOptions): string[] {
  const length = options.processes ?? 1;
  const withProcesses = (name: string): string[] =>
    Array.from({ length }, (_, at) => processId(name, at + 1));
  return [
    ...new Set(
      words
        .flatMap((word) => word.split(','))
        .flatMap(withProcesses)
        .map(nameOf),
    ),
  ];
}

function hostsOf(text: string): string[] {
  const hosts = text.split(',').map((host) => host.trim());
  const wrong = hosts.find((host) => isIP(host) === 0 && !/^(\*\.)?[\w-]+(\.[\w-]+)*$/.test(host));
  if (wrong === undefined) return hosts;
  throw new CommandFailure(`--hosts: ${quote(wrong)} is not a host name or an IP address without a port`);
}

async function perform(action: Action, names: readonly string[], options: CertOptions): Promise<Issued[]> {
  const directory = new KeyDirectory(resolvePath(options.dir));
  const { cluster, algorithm = 'ecdsa', hosts = [], days = action === 'ca' ? CA_DAYS : LEAF_DAYS } = options;
  // The X.509 library is slow to load.
  const { createAuthority, createBackupKey, createEncryptionKey, createLeaves, renewLeaves } = await import(
    './issue.ts'
  );
  if (action === 'ca') return [await createAuthority(directory, cluster ?? DEFAULT_CLUSTER, algorithm, days)];
  if (action === 'backup-key') return [createBackupKey(directory)];
  if (action === 'encryption-key') return [createEncryptionKey(directory)];
  if (action === 'renew') return renewLeaves(directory, names, days);
  // A machine that gets more processes keeps the certificates that it has.
  const missing = names.filter((name) => !directory.has(name, 'crt'));
  const wanted = options.processes !== undefined && missing.length > 0 ? missing : names;
  return createLeaves(directory, wanted, { role: action, days, cluster, hosts });
}

/** The other stores of the named machines that have a certificate. */
function omittedProcesses(names: readonly string[], directory: KeyDirectory): string[] {
  return names
    .flatMap((name) => Array.from({ length: PROCESSES_MAX }, (_, at) => processId(name, at + 1)))
    .filter((id) => !names.includes(id) && directory.has(id, 'crt'));
}

function* warningsOf(action: Action, names: readonly string[], options: CertOptions): Generator<string> {
  const directory = new KeyDirectory(resolvePath(options.dir));
  const omitted = action === 'renew' ? omittedProcesses(names, directory) : [];
  if (omitted.length > 0)
    yield `${formatList(omitted)} must be renewed too: set --processes to the number of stores per machine`;
  if (names.length > 0 && directory.hasNewerAuthority())
    yield `${directory.pathOf('ca', 'crt')} has a newer CA than the one that signed. To rotate to it, replace ${directory.pathOf('ca', 'key')} with its key and run flotilla cert renew before you remove the old CA`;
  const others = action === 'renew' ? directory.namesOfOtherAuthorities() : [];
  if (others.length > 0)
    yield `another CA has signed ${formatList(others.map((name) => `${name}.crt`))}. Before you remove that CA, renew and install each certificate that is in use`;
}

function issuedText({ files, subject, expires }: Issued): string {
  const validity = expires === undefined ? '' : `, valid until ${expires.slice(0, 10)}`;
  return `wrote ${formatList(files)} for ${subject}${validity}`;
}

const certFlags = {
  dir: [
    '--dir <directory>',
    'directory of the CA and the new files; - prints an encryption key',
    { default: 'certs' },
  ],
  cluster: [
    '--cluster <name>',
    `cluster name in the identities (default: the CA's, or "${DEFAULT_CLUSTER}" for a new CA)`,
    { parse: nameOf },
  ],
  days: [
    '--days <n>',
    `validity (default: ${LEAF_DAYS}, or ${CA_DAYS} for a CA)`,
    { parse: integerIn(1, DAYS_MAX) },
  ],
  hosts: [
    '--hosts <names>',
    'comma-separated host names and IP addresses, for browsers and scrapers',
    { parse: hostsOf },
  ],
  processes: [
    '--processes <n>',
    'include NAME.2 to NAME.n, for store --processes; store skips existing certificates',
    { parse: integerIn(1, PROCESSES_MAX) },
  ],
  algorithm: [
    '--algorithm <name>',
    'ecdsa (default) or ml-dsa, for the CA and all of its certificates',
    { parse: oneOf<Algorithm>(['ecdsa', 'ml-dsa']) },
  ],
} as const satisfies Flags;
type CertOptions = OptionsOf<typeof certFlags>;

export const certCommand = defineCommand({
  usage: 'cert <action> [names...]',
  summary: 'create certificates and keys',
  examples: ['cert ca --cluster shop', 'cert store s1 s2 s3 --hosts localhost'],
  choices: Object.keys(actions),
  actions,
  flags: certFlags,
  inapplicable: () => [offline('cert')],
  check([text, ...words], options) {
    const action = actionOf(text, options);
    if (options.dir === '-' && action !== 'encryption-key')
      throw new CommandFailure(
        `cert ${action} uses several files, so it cannot print them: set --dir to a directory`,
      );
    const takesNames = 'argument' in actions[action];
    if (takesNames && words.length === 0) throw new CommandFailure(`cert ${action} needs one or more names`);
    if (!takesNames && words.length > 0)
      throw new CommandFailure(`cert ${action} takes no names: see cert --help`);
  },
  async run({ output }, [text, ...words], options) {
    if (options.dir === '-') {
      const key = (await import('./issue.ts')).generateEncryptionKey();
      return output.json ? output.value({ key }) : output.line(key);
    }
    const action = text as Action;
    const names = namesOf(words, options);
    for (const issued of await perform(action, names, options))
      await (output.json ? output.value(issued) : output.line(issuedText(issued)));
    for (const message of warningsOf(action, names, options)) output.warn(message);
  },
});
