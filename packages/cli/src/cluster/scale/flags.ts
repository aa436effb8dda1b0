import { quote } from '@flotilla/base';
import type { ScaleTarget } from '@flotilla/client';
import { integerOf } from '../../framework/arguments.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { type Flags, needing, type OptionsOf } from '../../framework/flags.ts';

const GROUPS_MAX = 65_536;

function groupsOf(text: string, flag: string): Pick<ScaleTarget, 'groups' | 'fewestGroups'> {
  if (text === 'fewest' || text === 'per-store') return { fewestGroups: text === 'fewest' };
  if (!/^[a-z]/i.test(text)) return { groups: integerOf(text, flag, 1, GROUPS_MAX) };
  throw new CommandFailure(`${flag}: ${quote(text)} is unknown: use fewest, per-store or a number`);
}

export const scalerFlags = {
  appTokenFile: [
    '--app-token-file <file>',
    'in a new cluster, enable access control and add the user app with this token',
  ],
} as const satisfies Flags;

export const scaleFlags = {
  without: ['--without <ids...>', 'comma-separated stores or nodes to empty; node:NAME always means a node'],
  groups: [
    '--groups <n>',
    'data groups: fewest or per-store, which the cluster remembers, or a number for this run',
    { parse: groupsOf },
  ],
  plan: ['--plan', 'dry run: show the steps and the bytes to copy'],
  statefulset: ['--statefulset <name>', "follow this StatefulSet's annotation flotilla/stores until stopped"],
  kubernetesApi: [
    '--kubernetes-api <url>',
    'API server for --statefulset',
    { default: 'https://kubernetes.default.svc' },
  ],
  kubernetesCredentials: [
    '--kubernetes-credentials <dir>',
    'directory with the files token, ca.crt and namespace',
    { default: '/var/run/secrets/kubernetes.io/serviceaccount' },
  ],
  ...needing('--statefulset', scalerFlags),
} as const satisfies Flags;
export type ScaleOptions = OptionsOf<typeof scaleFlags>;
