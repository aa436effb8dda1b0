import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { environmentName, loadConfig, settingNames } from '../../packages/server/src/config/index.ts';
import { environmentOf } from './environment.ts';
import { checkManifests } from './policies.ts';
import { readResources, render } from './render.ts';
import { type Container, ofKind, type Resource, type StatefulSet } from './resources.ts';

// Renders the manifests in `deploy/`, checks them against the policies, and loads their store configuration.

const folder = join(import.meta.dirname, '..', '..', 'deploy');
const overlays = readdirSync(join(folder, 'overlays'));
const jobs = readdirSync(join(folder, 'jobs')).flatMap((file) => readResources(join(folder, 'jobs', file)));

function kubectl(...args: readonly string[]): string | undefined {
  try {
    return execFileSync('kubectl', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

function sorted(resources: readonly Resource[]): readonly Resource[] {
  const key = ({ kind, metadata }: Resource): string => `${kind} ${metadata.name}`;
  return [...resources].sort((left, right) => (key(left) < key(right) ? -1 : 1));
}

describe.each(overlays)('the overlay %s', (overlay) => {
  const directory = join(folder, 'overlays', overlay);
  const resources = render(directory);
  const [stores] = ofKind(resources, 'StatefulSet') as [StatefulSet];

  test('renders identically with kubectl', ({ skip }) => {
    const text = kubectl('kustomize', directory);
    if (text === undefined) return skip('kubectl is not installed: rendering was not compared');
    const theirs = parseAllDocuments(text).map((document) => document.toJS() as Resource);
    expect(sorted(resources)).toEqual(sorted(theirs));
  });

  test('satisfies all policies, together with the jobs', () => {
    expect(checkManifests([...resources, ...jobs])).toEqual([]);
  });

  test('gives every pod a valid store configuration', () => {
    const [container] = stores.spec.template.spec.containers as [Container];
    const known = ['POD_NAMESPACE', ...settingNames.map(environmentName)];
    const configs = ['flotilla-0', 'flotilla-5'].map((name) => {
      const labels = { 'topology.kubernetes.io/zone': 'zone-a' };
      const environment = environmentOf(container, { name, namespace: 'data', labels });
      expect(Object.keys(environment).filter((variable) => !known.includes(variable))).toEqual([]);
      return loadConfig({ flags: {}, environment, file: undefined }).config;
    });
    expect(configs).toMatchObject([
      { id: 'flotilla-0', advertise: 'flotilla-0.flotilla-peers.data.svc:7401', zone: 'zone-a' },
      { id: 'flotilla-5', advertise: 'flotilla-5.flotilla-peers.data.svc:7401' },
    ]);
    expect(configs[0]?.join).toEqual(
      configs[0]?.bootstrap.map((id) => `${id}.${stores.spec.serviceName}:7401`),
    );
  });

  test('uses the same image as the jobs', () => {
    const images = [stores, ...ofKind(jobs, 'Job')].flatMap(({ spec }) =>
      [...(spec.template.spec.initContainers ?? []), ...spec.template.spec.containers].map(
        ({ image }) => image,
      ),
    );
    expect(new Set(images).size).toBe(1);
  });
});
