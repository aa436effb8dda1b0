import { integerIn } from '../../framework/arguments.ts';
import { type Flags, needing, type OptionsOf } from '../../framework/flags.ts';

const GROUPS_MAX = 65_536;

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
    'number of data groups (default: one per store, unless there are more)',
    { parse: integerIn(1, GROUPS_MAX) },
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
