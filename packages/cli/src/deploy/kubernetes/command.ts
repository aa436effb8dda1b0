import { formatChoices, quote } from '@flotilla/base';
import { resolvePath } from '@flotilla/server/texts';
import { type ActionSpec, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { rejectFlags } from '../../framework/flags.ts';
import { offline } from '../../framework/inapplicable-flags.ts';
import { certificateFlags, initFlags } from './flags.ts';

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

export const kubernetesCommand = defineCommand({
  usage: 'kubernetes <action> <dir>',
  summary: 'write the manifests and secrets of a Kubernetes installation; changes only local files',
  examples: [
    'kubernetes init production --namespace shop --image registry.example/flotilla --backup s3://backups/shop',
    'kubernetes renew production',
  ],
  choices: Object.keys(actions),
  actions,
  flags: { ...initFlags, ...certificateFlags },
  inapplicable: () => [offline('kubernetes')],
  check([action], options) {
    if (!Object.hasOwn(actions, action))
      throw new CommandFailure(
        `unknown action ${quote(action)}: use kubernetes ${formatChoices(Object.keys(actions))}`,
      );
    const problem = `is not an option of kubernetes ${action}`;
    if (action !== 'init') rejectFlags(options, initFlags, problem);
    if (action === 'upgrade') rejectFlags(options, certificateFlags, problem);
  },
  async run({ output }, [action, directory], options) {
    if (directory === '')
      throw new CommandFailure('the name of the directory is empty: give a name, like production');
    // The X.509 library is slow to load.
    const { kubernetesActions } = await import('./actions.ts');
    const perform = kubernetesActions[action as keyof typeof kubernetesActions];
    const { result, lines, warnings = [] } = await perform(resolvePath(directory), options);
    for (const message of warnings) output.warn(message);
    await (output.json ? output.value(result) : output.line(lines.join('\n')));
  },
});
