import { join } from 'node:path';
import { test as anyTest, beforeAll, expect } from 'vitest';
import { hasKubectl, render } from './kustomize.ts';
import { checkManifests } from './policies.ts';
import type { Resource } from './resources.ts';

// Tests each policy by introducing one error into the real manifests.

const folder = join(import.meta.dirname, '..', '..', 'deploy');
const pod = 'spec.template.spec';
const container = `${pod}.containers.0`;

const test = anyTest.skipIf(!hasKubectl);
let rendered: Resource[];

beforeAll(() => {
  if (hasKubectl) rendered = [...render(join(folder, 'base')), ...render(join(folder, 'jobs', 'join'))];
});

/** Checks the base manifests and a job after changing or deleting one field. */
function problemsWith(kind: string, name: string, path: string, value: unknown): string[] {
  const resources = structuredClone(rendered);
  const steps = path.split('.');
  const last = steps.pop() as string;
  let node = resources.find((each) => each.kind === kind && each.metadata.name === name) as never;
  for (const step of steps) node = node[step] as never;
  if (value === undefined) delete node[last];
  else (node as Record<string, unknown>)[last] = value;
  return checkManifests(resources);
}

test.each([
  [`${pod}.securityContext.runAsNonRoot`, undefined, /may run as root/],
  [`${pod}.automountServiceAccountToken`, undefined, /token for the API/],
  [`${pod}.enableServiceLinks`, undefined, /among the settings/],
  [`${pod}.hostNetwork`, true, /share with their node: hostNetwork/],
  [`${pod}.volumes`, [{ name: 'etc', hostPath: { path: '/etc' } }], /etc is a path of the node/],
  [`${container}.image`, 'flotilla', /the image flotilla may be another one/],
  [`${container}.image`, 'host:5000/flotilla:latest', /may be another one/],
  [`${container}.resources.limits.memory`, '8Gi', /the same memory as its limit/],
  [
    `${container}.resources`,
    { requests: { cpu: '1', memory: '511Mi' }, limits: { memory: '511Mi' } },
    /may be killed for memory/,
  ],
  [`${container}.resources.limits.cpu`, '1', /processor time is limited/],
  [`${container}.securityContext.readOnlyRootFilesystem`, false, /write to its own image/],
  [`${container}.startupProbe`, undefined, /store: has no startupProbe/],
  [`${container}.readinessProbe.httpGet.port`, 'web', /readinessProbe asks a port that it does not open/],
  [`${container}.readinessProbe.initialDelaySeconds`, undefined, /may lead to its old address/],
  [`${container}.livenessProbe.httpGet.path`, '/readyz', /because others are down/],
  [`${container}.volumeMounts.0.name`, 'disk', /there is no volume disk/],
  ['spec.selector.matchLabels', { app: 'flotilla' }, /does not fit its own pods/],
  [`${pod}.topologySpreadConstraints.0.labelSelector.matchLabels`, { app: 'x' }, /pods of another workload/],
  [`${pod}.topologySpreadConstraints.0.whenUnsatisfiable`, 'DoNotSchedule', /may stay Pending/],
  ['spec.serviceName', 'flotilla', /flotilla gives no names to pods that are not ready/],
])('a StatefulSet whose %s is %s is refused', (path, value, problem) => {
  expect(problemsWith('StatefulSet', 'flotilla', path, value)).toEqual([expect.stringMatching(problem)]);
});

test.each([
  ['Service', 'spec.selector', { app: 'flotilla' }, /leads to no pod/],
  ['Service', 'spec.ports.0.targetPort', 'web', /its pods open no port web/],
  ['PodDisruptionBudget', 'spec.maxUnavailable', 2, /emptied of two/],
  ['PodDisruptionBudget', 'spec.unhealthyPodEvictionPolicy', 'AlwaysAllow', /emptied of two/],
  ['PodDisruptionBudget', 'spec.selector.matchLabels', { app: 'x' }, /emptied of two/],
  ['NetworkPolicy', 'spec.podSelector.matchLabels', { app: 'x' }, /protects no pod/],
  ['NetworkPolicy', 'spec.ingress.0.from.1', {}, /keeps out pods with .*"command"/],
])('a %s whose %s is %s is refused', (kind, path, value, problem) => {
  expect(problemsWith(kind, 'flotilla', path, value)).toEqual([expect.stringMatching(problem)]);
});

test('a job has the same security restrictions as a store', () => {
  const path = `${pod}.containers.0.securityContext.allowPrivilegeEscalation`;
  expect(problemsWith('Job', 'flotilla-join', path, true)).toEqual([
    'Job flotilla-join: command: may gain privileges, or write to its own image',
  ]);
});
