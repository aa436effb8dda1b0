import { readdirSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { environmentName, loadConfig, settingNames } from '../../packages/server/src/config/index.ts';
import { removeDirectories, temporaryDirectory } from '../../test/support/process/resources.ts';
import { environmentOf } from './environment.ts';
import { writeExampleOverlays } from './guide.ts';
import { hasKubectl, render } from './kustomize.ts';
import { checkManifests } from './policies.ts';
import {
  type Container,
  type Deployment,
  jobsOf,
  ofKind,
  type Resource,
  type StatefulSet,
} from './resources.ts';

// Renders the manifests in `deploy/`, checks them against the policies, and loads their store configuration.

const folder = join(import.meta.dirname, '..', '..', 'deploy');
let jobs: readonly Resource[];

beforeAll(() => {
  if (hasKubectl)
    jobs = readdirSync(join(folder, 'jobs')).flatMap((name) => render(join(folder, 'jobs', name)));
});
afterAll(removeDirectories);

test.skipIf(!hasKubectl)(
  "the guide's overlays have one StatefulSet, a gateway with a prefix, an archiver and tiering",
  () => {
    const workspace = temporaryDirectory();
    writeExampleOverlays(workspace);
    const shop = join(workspace, 'shop');
    const resources = readdirSync(shop).flatMap((name) => render(join(shop, name)));
    expect(checkManifests(resources)).toEqual([]);
    const image = 'registry.example/flotilla:0.9.0';
    const containers = [{ name: 'store', image, envFrom: [{ secretRef: { name: 'flotilla-tiering' } }] }];
    expect(ofKind(resources, 'StatefulSet')).toMatchObject([
      { metadata: { namespace: 'shop' }, spec: { template: { spec: { containers } } } },
    ]);
    expect(ofKind(resources, 'StatefulSet')[0]?.spec).not.toHaveProperty('replicas');
    const workloads = [...ofKind(resources, 'Deployment'), ...jobsOf(resources)];
    expect(workloads.map(({ spec }) => spec.template.spec.containers[0]?.args)).toEqual(
      expect.arrayContaining([
        expect.arrayContaining(['--tls-ca=/etc/flotilla/ca.crt', '--prefix=redis/']),
        ['backup', 'follow', '$(BACKUP_DEST)'],
        ['backup', 'prune', '$(BACKUP_DEST)', '--keep-for', '7d'],
      ]),
    );
    expect(
      resources.find(({ kind, metadata }) => kind === 'NetworkPolicy' && metadata.name === 'flotilla'),
    ).toMatchObject({
      spec: { egress: expect.arrayContaining([{ ports: [{ port: 443 }] }]) },
    });
  },
);

test.skipIf(!hasKubectl)('the three-region overlay spreads six stores over regions and zones', () => {
  const topologySpreadConstraints = ['region', 'zone'].map((level) => ({
    topologyKey: `topology.kubernetes.io/${level}`,
    maxSkew: 1,
  }));
  expect(ofKind(render(join(folder, 'overlays', 'three-region')), 'StatefulSet')).toMatchObject([
    { spec: { replicas: 6, template: { spec: { topologySpreadConstraints } } } },
  ]);
});

test.skipIf(!hasKubectl).each(['gateway', 'gateway-tls'])('the component %s fits the stores', (name) => {
  const resources = ['base', `components/${name}`].flatMap((path) => render(join(folder, path)));
  expect(checkManifests([...resources, ...jobs])).toEqual([]);
  const image = ofKind(resources, 'StatefulSet')[0]?.spec.template.spec.containers[0]?.image;
  const [{ spec }] = ofKind(resources, 'Deployment') as [Deployment];
  const container = {
    image,
    args: expect.arrayContaining(['--monitor=[::]:7402']),
    ports: [{ name: 'redis' }, { name: 'monitor', containerPort: 7402 }],
    readinessProbe: { httpGet: { path: '/readyz', port: 'monitor' } },
    livenessProbe: { httpGet: { path: '/livez', port: 'monitor' } },
  };
  expect(spec.template).toMatchObject({
    metadata: { labels: spec.selector.matchLabels },
    spec: { containers: [container] },
  });
});

test.skipIf(!hasKubectl)('the component gateway-http opens the port of the HTTP API', () => {
  const workspace = temporaryDirectory();
  const components = ['gateway-tls', 'gateway-http'].map((name) =>
    relative(workspace, join(folder, 'components', name)),
  );
  writeFileSync(join(workspace, 'kustomization.yaml'), JSON.stringify({ components }));
  const resources = render(workspace);
  expect(ofKind(resources, 'Deployment')[0]?.spec.template.spec.containers).toMatchObject([
    {
      args: expect.arrayContaining(['--http=[::]:7400']),
      ports: [{}, {}, { name: 'http', containerPort: 7400 }],
    },
  ]);
  expect(ofKind(resources, 'Service')).toMatchObject([
    { spec: { ports: [{}, { port: 7400, targetPort: 'http' }] } },
  ]);
  expect(resources.find(({ kind }) => kind === 'NetworkPolicy')).toMatchObject({
    spec: { ingress: [{ ports: [{ port: 'redis' }, { port: 'http' }] }, { ports: [{ port: 'monitor' }] }] },
  });
});

describe.skipIf(!hasKubectl).each(readdirSync(join(folder, 'overlays')))('the overlay %s', (overlay) => {
  let resources: readonly Resource[];
  let stores: StatefulSet;

  beforeAll(() => {
    resources = render(join(folder, 'overlays', overlay));
    [stores] = ofKind(resources, 'StatefulSet') as [StatefulSet];
  });

  test('satisfies all policies, together with the jobs', () => {
    expect(checkManifests([...resources, ...jobs])).toEqual([]);
  });

  test('gives every pod a valid store configuration', () => {
    const [container] = stores.spec.template.spec.containers as [Container];
    const known = ['POD_NAMESPACE', ...settingNames.map(environmentName)];
    const configs = ['flotilla-0', 'flotilla-5'].map((name) => {
      const labels = {
        'topology.kubernetes.io/zone': 'zone-a',
        ...(name === 'flotilla-5' && { 'topology.kubernetes.io/region': 'eu' }),
      };
      const environment = environmentOf(container, { name, namespace: 'data', node: 'n1', labels });
      expect(Object.keys(environment).filter((variable) => !known.includes(variable))).toEqual([]);
      return loadConfig({ flags: {}, environment, file: undefined }).config;
    });
    expect(configs).toMatchObject([
      { id: 'flotilla-0', advertise: 'flotilla-0.flotilla-peers.data.svc:7401', zone: 'zone-a', node: 'n1' },
      { id: 'flotilla-5', advertise: 'flotilla-5.flotilla-peers.data.svc:7401', region: 'eu' },
    ]);
    expect(configs[0]?.region).toBeUndefined();
    expect(configs[0]?.join).toEqual(
      configs[0]?.bootstrap.map((id) => `${id}.${stores.spec.serviceName}:7401`),
    );
  });

  test('uses the same image as the jobs', () => {
    const images = [stores, ...ofKind(resources, 'Deployment'), ...jobsOf(jobs)].flatMap(({ spec }) =>
      [...(spec.template.spec.initContainers ?? []), ...spec.template.spec.containers].map(
        ({ image }) => image,
      ),
    );
    expect(new Set(images).size).toBe(1);
  });
});

test.skipIf(!hasKubectl)('the restore job has its released arguments, to which overlays append', () => {
  const job = jobsOf(jobs).find(({ metadata }) => metadata.name === 'flotilla-restore');
  expect(job?.spec.template.spec.containers[0]?.args).toEqual(['restore', '$(BACKUP_DEST)']);
});
