import { formatChoices } from '@flotilla/base';
import { resolvePath } from '@flotilla/server/texts';
import type { ActionSpec, CommandSpec } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import { addFlags, type Flags, rejectFlags } from '../flags.ts';

const initFlags: Flags = {
  namespace: ['--namespace <name>', 'the Kubernetes namespace (required)'],
  image: ['--image <name>', 'the container image (required); without a tag, the version of the manifests'],
  backup: ['--backup <url>', 'the destination of restore points, as s3://BUCKET/PREFIX (required)'],
  backupEnv: [
    '--backup-env <file>',
    'AWS_ variables for the destination, as lines of NAME=VALUE; - is standard input',
  ],
  encryptionKey: ['--encryption-key <file>', 'the key of existing backups (default: a new key)'],
  stores: ['--stores <n>', 'number of stores (default: 3)'],
  cpu: ['--cpu <cores>', 'CPU request of each store, like 4 or 500m (default: 2)'],
  memory: ['--memory <size>', 'memory of each store (default: 4Gi)'],
  storage: ['--storage <size>', 'volume size of each store (default: 50Gi)'],
  storageClass: ['--storage-class <name>', "class of the volumes (default: Kubernetes' default class)"],
  prometheusOperator: ['--prometheus-operator', 'add PodMonitors and a PrometheusRule'],
};

const certificateFlags: Flags = {
  maxStores: [
    '--max-stores <n>',
    'issue certificates for this many stores (default for init: twice --stores, and at least 12)',
  ],
  days: ['--days <n>', 'validity of the certificates (default: 365)'],
};

const actions: Readonly<Record<string, ActionSpec>> = {
  init: {
    argument: '<dir>',
    summary: 'write a production overlay and its secrets to a new directory',
    options: Object.keys({ ...initFlags, ...certificateFlags }),
  },
  renew: {
    argument: '<dir>',
    summary: 'issue all certificates again',
    options: Object.keys(certificateFlags),
  },
  upgrade: { argument: '<dir>', summary: 'replace the manifests with those of this version', options: [] },
};

export const kubernetesCommand: CommandSpec = {
  usage: 'kubernetes <action> <dir>',
  summary: 'write the manifests and secrets of a Kubernetes installation; changes only local files',
  examples: [
    'kubernetes init production --namespace shop --image registry.example/flotilla --backup s3://backups/shop',
    'kubernetes renew production',
  ],
  choices: Object.keys(actions),
  actions,
  options: (command) => addFlags(command, { ...initFlags, ...certificateFlags }),
  check([action = ''], options) {
    if (!Object.hasOwn(actions, action))
      throw new CommandFailure(
        `unknown action "${action}": use kubernetes ${formatChoices(Object.keys(actions))}`,
      );
    const problem = `is not an option of kubernetes ${action}`;
    if (action !== 'init') rejectFlags(options, initFlags, problem);
    if (action === 'upgrade') rejectFlags(options, certificateFlags, problem);
  },
  async run({ output }, [action, directory = ''], options) {
    if (directory === '')
      throw new CommandFailure('the name of the directory is empty: give a name, like production');
    // The X.509 library is slow to load.
    const { kubernetesActions } = await import('../kubernetes/actions.ts');
    const perform = kubernetesActions[action as keyof typeof kubernetesActions];
    const { result, lines, warnings = [] } = await perform(resolvePath(directory), options);
    for (const message of warnings) output.warn(message);
    await (output.json ? output.value(result) : output.line(lines.join('\n')));
  },
};
