import { execFileSync, execSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test, vi } from 'vitest';
import { KeyDirectory } from '../../packages/cli/src/security/cert/key-directory.ts';
import { runInProcess } from '../../packages/cli/src/testing/run-in-process.ts';
import { version } from '../../packages/cli/src/version.ts';
import { removeDirectories, temporaryDirectory } from '../../test/support/process/resources.ts';
import { commandLine } from '../../test/support/process/running.ts';
import { examplePatches, revertToVersion060 } from './guide.ts';
import { hasKubectl, render } from './kustomize.ts';
import { checkManifests } from './policies.ts';
import { jobsOf, nameOf, ofKind, type PodSpec, type Resource } from './resources.ts';

// `flotilla kubernetes`, and what kustomize makes of its files.

afterAll(removeDirectories);

const REQUIRED = ['--namespace=shop', '--image=registry.example:5000/flotilla', '--backup=s3://backups/shop'];

const kubernetes = (...args: string[]) => runInProcess(['kubernetes', ...args]);
const refusal = (text: string) => ({ code: 1, err: expect.stringContaining(text) });
const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');

async function init(...args: string[]): Promise<string> {
  const directory = join(temporaryDirectory(), 'my production');
  expect(await kubernetes('init', directory, ...REQUIRED, ...args)).toMatchObject({ code: 0 });
  return directory;
}

function secretFiles(directory: string): Record<string, string> {
  const secrets = join(directory, 'secrets');
  return Object.fromEntries(readdirSync(secrets).map((name) => [name, read(secrets, name)]));
}

/** The data of the Secrets and the ConfigMap, by name. */
function renderSecrets(directory: string): Record<string, Record<string, string>> {
  const objects: (Resource & { data?: object })[] = render(join(directory, 'secrets'));
  return Object.fromEntries(objects.map(({ metadata, data = {} }) => [metadata.name, data]));
}

function podsOf(resources: readonly Resource[]): PodSpec[] {
  const owners = [
    ...ofKind(resources, 'StatefulSet'),
    ...ofKind(resources, 'Deployment'),
    ...jobsOf(resources),
  ];
  return owners.map(({ spec }) => spec.template.spec);
}

test.each([
  ['--namespace=Shop', '--namespace'],
  ['--image=https://registry.example/flotilla', '--image'],
  ['--backup=/mnt/backups', 's3://BUCKET/PREFIX'],
  ['--backup=s3://backups/a\nb', 's3://BUCKET/PREFIX'],
  ['--stores=2', '--stores'],
  ['--max-stores=129', '--max-stores'],
  ['--cpu=0m', '--cpu'],
  ['--memory=4', 'like 8Gi'],
  ['--memory=511Mi', 'too small'],
  ['--storage-class="', '--storage-class'],
  ['--backup-env=missing.env', 'missing.env'],
  ['--encryption-key=missing.key', 'missing.key'],
  ['--image-pull-secret=a"b', '--image-pull-secret'],
  ['--monitor-labels=release', 'like release=prometheus'],
  ['--monitor-labels=a=b,c="', '--monitor-labels'],
  ['--s3-ca=missing.crt', 'missing.crt'],
  ['--s3-ca=package.json', 'has no certificate'],
])('init refuses %j, and writes nothing', async (option, problem) => {
  const parent = temporaryDirectory();
  expect(await kubernetes('init', join(parent, 'new'), ...REQUIRED, option)).toMatchObject(refusal(problem));
  expect(readdirSync(parent)).toEqual([]);
});

test('a failed init leaves nothing, and a repeated one changes nothing', async () => {
  const parent = temporaryDirectory();
  const directory = join(parent, 'new');
  using write = vi.spyOn(KeyDirectory.prototype, 'writeCertificate');
  write.mockImplementationOnce(() => {
    throw new Error('the disk is full');
  });
  expect((await kubernetes('init', directory, ...REQUIRED)).err).toContain('the disk is full');
  expect(readdirSync(parent)).toEqual([]);
  await kubernetes('init', directory, ...REQUIRED);
  const before = secretFiles(directory);
  expect(await kubernetes('init', directory, ...REQUIRED)).toMatchObject(refusal('already exists'));
  expect(secretFiles(directory)).toEqual(before);
  expect(statSync(join(directory, 'secrets')).mode & 0o777).toBe(0o700);
});

test('init takes over all keys of existing backups', async () => {
  const file = join(temporaryDirectory(), 'kept.key');
  const keys = `${'ab'.repeat(32)}\n${'cd'.repeat(32)}\n`;
  writeFileSync(file, keys.replaceAll('\n', '\r\n'));
  expect(secretFiles(await init('--encryption-key', file))['backup-encryption.key']).toBe(keys);
});

test('init reads the variables from standard input, but not also the key', async () => {
  const directory = join(temporaryDirectory(), 'new');
  const args = ['init', directory, ...REQUIRED, '--backup-env', '-'];
  expect(await kubernetes(...args, '--encryption-key=-')).toMatchObject(refusal('cannot both'));
  execSync(`echo AWS_REGION=north | ${commandLine(['kubernetes', ...args])}`, { stdio: 'pipe' });
  expect(secretFiles(directory)['backup.env']).toContain('AWS_REGION=north\n');
});

test('renew changes only the certificates, and never lowers their number', async () => {
  const directory = await init('--max-stores=4', '--days=1');
  const before = secretFiles(directory);
  expect(await kubernetes('renew', directory, '--max-stores=3')).toMatchObject(refusal('--max-stores'));
  await kubernetes('renew', directory);
  const changed = Object.entries(secretFiles(directory)).filter(([name, text]) => before[name] !== text);
  expect(changed.map(([name]) => name)).toEqual([
    ...[0, 1, 2, 3].map((at) => `flotilla-${at}.crt`),
    'gateway.crt',
  ]);
  for (const [, text] of changed) {
    const certificate = new X509Certificate(text);
    expect(certificate.validToDate.getTime()).toBeGreaterThan(Date.now() + 364 * 86_400_000);
    expect(certificate.checkHost('localhost')).toBe('localhost');
  }
});

test('upgrade replaces older or missing manifests, and keeps everything else', async () => {
  const directory = await init('--image=flotilla:pinned');
  const base = join(directory, 'deploy', 'base', 'kustomization.yaml');
  const state = () => [read(base), read(directory, 'kustomization.yaml'), secretFiles(directory)];
  const before = state();
  writeFileSync(base, 'newTag: 100.0.0');
  expect(await kubernetes('upgrade', directory)).toMatchObject(refusal('has version 100.0.0'));
  writeFileSync(base, 'newTag: 0.0.1');
  const { out, err } = await kubernetes('upgrade', directory, '--json');
  expect(read(JSON.parse(out).previous, 'base', 'kustomization.yaml')).toBe('newTag: 0.0.1');
  expect(err).toContain('sets the tag');
  expect(state()).toEqual(before);
  rmSync(join(directory, 'deploy'), { recursive: true });
  await kubernetes('upgrade', directory);
  expect(state()).toEqual(before);
  expect(await kubernetes('upgrade', temporaryDirectory())).toMatchObject(refusal('not an installation'));
});

test('init writes the ID of the secrets beside the overlay, and upgrade adds it to an older directory', async () => {
  const directory = await init();
  const file = join(directory, 'installation-id');
  const id = read(file);
  expect(read(directory, 'secrets', 'kustomization.yaml')).toContain(`type: flotilla/installation-${id}`);
  rmSync(file);
  await kubernetes('upgrade', directory);
  expect(read(file)).toBe(id);
  rmSync(join(directory, 'secrets'), { recursive: true });
  expect(await kubernetes('upgrade', directory)).toMatchObject({ code: 0 });
  expect(read(file)).toBe(id);
});

describe.skipIf(!hasKubectl)('the rendered installation', () => {
  test('has every file that a pod names, but not the key of the CA', async () => {
    const directory = await init();
    const secrets = renderSecrets(directory);
    expect(JSON.stringify(secrets).replaceAll('\\n', '')).not.toContain(
      btoa(read(directory, 'secrets', 'ca.key')),
    );
    expect(secrets['flotilla-backup']).toEqual({ BACKUP_DEST: btoa('s3://backups/shop') });
    const pods = podsOf(render(directory));
    expect(pods).toHaveLength(6);
    for (const { containers, volumes = [] } of pods) {
      const { image, args = [], env, volumeMounts = [] } = containers[0] ?? {};
      const mounted = volumeMounts.flatMap(({ name, mountPath, subPathExpr }) => {
        const { secretName = '', items } = volumes.find((volume) => volume.name === name)?.secret ?? {};
        const keys = Object.keys(secrets[secretName] ?? {}).filter(
          (key) => items?.some((item) => item.key === key) ?? true,
        );
        if (subPathExpr === undefined) return keys.map((key) => `${mountPath}/${key}`);
        return keys.includes(subPathExpr.replace('$(FLOTILLA_ID)', 'flotilla-11')) ? [mountPath] : [];
      });
      const named = JSON.stringify([args, env])
        .replaceAll('$(FLOTILLA_ID)', 'flotilla-11')
        .match(/\/etc\/[^"]+/g);
      expect(mounted).toEqual(expect.arrayContaining(named ?? ['any file']));
      expect(mounted.join()).not.toMatch(/flotilla-\d+\.key/);
      expect(args.join().includes('--encryption-key')).toBe(args.includes('$(BACKUP_DEST)'));
      expect(image).toBe(`registry.example:5000/flotilla:${version}`);
    }
  });

  test('has the given settings, and accepts further components and the patches in the guide', async () => {
    const sizes = '--stores=5 --cpu=0.5 --memory=512Mi --storage=1T --storage-class=no';
    const directory = await init(
      ...sizes.split(' '),
      '--namespace=no',
      '--image=a/b:1.10',
      '--prometheus-operator',
    );
    const overlay = join(directory, 'kustomization.yaml');
    writeFileSync(overlay, read(overlay).replace('# - ', '- deploy/components/allow-plaintext\n  - '));
    appendFileSync(overlay, examplePatches().join('').replaceAll(/^/gm, '  '));
    const resources = render(directory);
    expect(checkManifests(resources)).toEqual([]);
    const container = { image: 'a/b:1.10', resources: { requests: { cpu: '0.5', memory: '512Mi' } } };
    const claim = { storageClassName: 'no', resources: { requests: { storage: '1T' } } };
    expect(ofKind(resources, 'StatefulSet')).toMatchObject([
      {
        metadata: {
          namespace: 'no',
          annotations: { 'flotilla/stores': '5', 'flotilla/initial-groups': 'fewest' },
        },
        spec: { template: { spec: { containers: [container] } }, volumeClaimTemplates: [{ spec: claim }] },
      },
    ]);
    const text = JSON.stringify(resources);
    for (const part of [
      'PodMonitor',
      'flotilla-tiering',
      'ALLOW_PLAINTEXT',
      'FLOTILLA_SHARDS',
      'role-arn',
      'reader.no',
    ])
      expect(text).toContain(part);
    // A Job could not be applied again after a change.
    expect(ofKind(resources, 'Job')).toEqual([]);
  });

  test('gives every pod the pull secret, and the monitors their labels', async () => {
    const resources = render(
      await init('--image-pull-secret=1.10', '--monitor-labels=release=no,example.com/on=1.10'),
    );
    expect(podsOf(resources)).toMatchObject(Array(6).fill({ imagePullSecrets: [{ name: '1.10' }] }));
    const labels = { 'app.kubernetes.io/name': 'flotilla', release: 'no', 'example.com/on': '1.10' };
    expect(resources.filter(({ apiVersion }) => apiVersion.startsWith('monitoring.'))).toMatchObject(
      Array(3).fill({ metadata: { labels } }),
    );
  });

  test('mounts only the certificates of the S3 CA in every pod that may use S3, also in a standby', async () => {
    const { 'ca.crt': certificate = '', 'ca.key': key } = secretFiles(await init());
    const pem = join(temporaryDirectory(), 'my ca.pem');
    writeFileSync(pem, `${key}${certificate}`);
    writeFileSync(`${pem}.env`, `AWS_CA_BUNDLE=${pem}\n`);
    const directory = await init('--backup-env', `${pem}.env`);
    expect(secretFiles(directory)['backup.env']).not.toContain('AWS_CA_BUNDLE');
    const overlay = join(directory, 'kustomization.yaml');
    const trusting = (): string[] => {
      const resources = render(directory);
      expect(checkManifests(resources)).toEqual([]);
      expect(resources.find(({ metadata }) => metadata.name === 'flotilla-s3-ca')).toMatchObject({
        data: { 'ca.crt': new X509Certificate(certificate).toString() },
      });
      return podsOf(resources)
        .flatMap(({ containers }) => containers)
        .filter(({ volumeMounts }) => volumeMounts?.some(({ mountPath }) => mountPath === '/etc/flotilla-s3'))
        .filter(({ env }) =>
          env?.some(({ name, value }) => `${name}=${value}` === 'AWS_CA_BUNDLE=/etc/flotilla-s3/ca.crt'),
        )
        .map(({ name }) => name);
    };
    expect(trusting()).toEqual(['store', 'archiver', 'prune', 'restore']);
    writeFileSync(overlay, read(overlay).replace('components:\n', '$&  - deploy/components/standby\n'));
    expect(trusting()).toEqual(['store', 'follower', 'promote']);

    const fitting = Math.floor((240 * 1024) / read(directory, 's3-ca.crt').length);
    writeFileSync(pem, `${certificate}\n`.repeat(fitting));
    await init('--s3-ca', pem);
    appendFileSync(pem, certificate);
    expect(await kubernetes('init', `${directory}2`, ...REQUIRED, '--s3-ca', pem)).toMatchObject(
      refusal('240 KiB'),
    );
    writeFileSync(pem, `${certificate}\n${certificate.slice(0, 200)}`);
    expect(await kubernetes('init', `${directory}2`, ...REQUIRED, '--s3-ca', pem)).toMatchObject(
      refusal('corrupt certificate (2 of 2)'),
    );
  });

  test('schedules the gateways and the archiver after the stores, and suits a service mesh', async () => {
    const resources = render(await init());
    const waiting = podsOf(resources).filter((pod) => JSON.stringify(pod).includes('"podAffinity"'));
    expect(waiting.map(({ containers }) => containers[0]?.name)).toEqual(['archiver', 'gateway']);
    for (const { spec } of [...ofKind(resources, 'StatefulSet'), ...ofKind(resources, 'Deployment')])
      expect(spec.template.metadata.annotations).toMatchObject({
        'kubectl.kubernetes.io/default-container': spec.template.spec.containers[0]?.name,
      });
    expect(ofKind(resources, 'Service').flatMap(({ spec }) => spec.ports)).toContainEqual(
      expect.objectContaining({ port: 7400, appProtocol: 'https' }),
    );
  });

  test('does not choose the fewest groups for a directory of an earlier version', async () => {
    const directory = await init();
    revertToVersion060(directory, 'shop');
    await kubernetes('upgrade', directory);
    const [stores] = ofKind(render(directory), 'StatefulSet');
    expect(stores?.metadata).toHaveProperty('annotations', { 'flotilla/stores': '3' });
  });

  test('has no fixed user or group with the component openshift', async () => {
    const directory = await init();
    const overlay = join(directory, 'kustomization.yaml');
    writeFileSync(overlay, read(overlay).replace('transformers:\n', '  - deploy/components/openshift\n$&'));
    const resources = render(directory);
    expect(checkManifests(resources)).toEqual([]);
    expect(podsOf(resources)).toHaveLength(6);
    expect(JSON.stringify(resources)).not.toContain('65532');
    expect(JSON.stringify(ofKind(resources, 'NetworkPolicy'))).toContain('5353');
  });

  test('passes the layout to the stores, without a shard count', async () => {
    const resources = render(await init('--layout=range'));
    expect(checkManifests(resources)).toEqual([]);
    const text = JSON.stringify(ofKind(resources, 'StatefulSet'));
    expect(text).toContain('{"name":"FLOTILLA_LAYOUT","value":"range"}');
    expect(text).toContain('FLOTILLA_BOOTSTRAP');
    expect(text).not.toContain('FLOTILLA_SHARDS');
  });

  test('has one type for all secrets, which a renewal keeps and no other installation has', async () => {
    const typesOf = (directory: string) => {
      const objects: (Resource & { type?: string })[] = render(join(directory, 'secrets'));
      return [...new Set(objects.flatMap(({ type }) => type ?? []))];
    };
    const directory = await init();
    const types = typesOf(directory);
    expect(types).toEqual([expect.stringMatching(/^flotilla\/installation-/)]);
    expect(await kubernetes('renew', directory, '--max-stores=13')).toMatchObject({ code: 0 });
    expect(typesOf(directory)).toEqual(types);
    expect(typesOf(await init())).not.toEqual(types);
  });

  test('is the same in a clone, which has no secrets', async () => {
    const directory = await init();
    mkdirSync(join(directory, 'safety-copy'));
    writeFileSync(join(directory, 'safety-copy', 'flotilla-0.jsonl'), '{}');
    const clone = temporaryDirectory();
    for (const args of [['init'], ['add', '.'], ['checkout-index', '--all', `--prefix=${clone}/`]])
      execFileSync('git', args, { cwd: directory, stdio: 'ignore', env: { PATH: process.env.PATH } });
    expect(readdirSync(clone)).toEqual(['.gitignore', 'deploy', 'installation-id', 'kustomization.yaml']);
    expect(render(clone)).toEqual(render(directory));
    expect(await kubernetes('renew', clone)).toMatchObject(refusal('not in Git'));
  });

  test('can grow to 128 certificates, which fit the annotation of kubectl apply', async () => {
    const directory = await init(`--namespace=${'n'.repeat(63)}`);
    await kubernetes('renew', directory, '--max-stores=128');
    const secrets = renderSecrets(directory);
    expect(secrets['flotilla-certificates']).toEqual({ maxStores: '128' });
    expect(Object.keys(secrets['flotilla-store-keys'] ?? {})).toHaveLength(128);
    expect(JSON.stringify(secrets['flotilla-tls']).length).toBeLessThan(250 * 1024);
  });
});

test.skipIf(!hasKubectl)(
  'the component standby follows the destination, and nothing writes to it',
  async () => {
    const directory = await init();
    const overlay = join(directory, 'kustomization.yaml');
    // The overlay of a former primary still has the patch that adds the heartbeat.
    const manual = read(join(import.meta.dirname, '../../docs/operations/standby.md'));
    const patch = /```yaml\n(.*?)```/s.exec(manual)?.[1] ?? '';
    writeFileSync(overlay, read(overlay) + patch.replace(/^(?=.)/gm, '  '));
    expect(JSON.stringify(render(directory)).match(/--heartbeat/g)).toHaveLength(1);
    writeFileSync(overlay, read(overlay).replace('components:\n', '$&  - deploy/components/standby\n'));
    const resources = render(directory);
    expect(checkManifests(resources)).toEqual([]);
    const key = '--encryption-key=/etc/flotilla-backup/key';
    const shared = {
      image: `registry.example:5000/flotilla:${version}`,
      volumeMounts: expect.arrayContaining(
        ['tls', 'key', 'tmp'].map((name) => expect.objectContaining({ name })),
      ),
    };
    const containers = podsOf(resources).flatMap((pod) => pod.containers);
    expect(containers.filter(({ args }) => args?.includes('$(BACKUP_DEST)'))).toMatchObject([
      { ...shared, args: ['standby', 'follow', '$(BACKUP_DEST)', key], readinessProbe: {} },
      {
        ...shared,
        args: ['standby', 'promote', '$(BACKUP_DEST)', key],
      },
    ]);
    const named = (name: string) => resources.find(({ metadata }) => metadata.name === name);
    const labels = { 'app.kubernetes.io/component': 'standby' };
    expect(named('flotilla-standby')).toMatchObject({
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels } } },
    });
    expect(named('flotilla-promote')).toMatchObject({ spec: { suspend: true } });
  },
);

describe.skipIf(!hasKubectl)('the objects without a namespace', () => {
  const clusterWide = (directory: string): Resource[] =>
    [directory, join(directory, 'secrets')]
      .flatMap(render)
      .filter(({ kind }) => /^(Cluster|Validating|Namespace)/.test(kind));
  const namesOf = (directory: string): string[] => clusterWide(directory).map(nameOf);

  test.each(['shop', 'no'])('belong to the installation in %s alone', async (namespace) => {
    const objects = clusterWide(await init(`--namespace=${namespace}`));
    expect(objects).toHaveLength(12);
    for (const object of objects) {
      const { name, namespace: field } = object.metadata;
      expect([name?.split('.')[1], field]).toEqual([namespace, undefined]);
      const namespaceSelector = { matchExpressions: [{ values: [namespace] }] };
      if (object.kind === 'ValidatingAdmissionPolicyBinding')
        expect(object).toMatchObject({ spec: { policyName: name, matchResources: { namespaceSelector } } });
      if (object.kind === 'ClusterRoleBinding')
        expect(object).toMatchObject({ roleRef: { name }, subjects: [{ namespace }] });
    }
  });

  test('remain in a directory of 0.6.0 until the user removes them, so that nothing is pruned', async () => {
    const directory = await init();
    revertToVersion060(directory, 'shop');
    expect((await kubernetes('upgrade', directory)).err).toMatch(
      /shares its admission.*contains the namespace/s,
    );
    expect(await kubernetes('renew', directory)).toMatchObject({
      out: expect.stringContaining('-l app.kubernetes.io/name=flotilla'),
      err: expect.stringContaining('contains the namespace'),
    });
    const policies = ['delete', 'keep-pods', 'recreate', 'scale-down', 'size'];
    expect(namesOf(directory)).toEqual([
      'ClusterRole flotilla-node-reader',
      'ClusterRoleBinding flotilla-node-reader-shop',
      ...policies.map((name) => `ValidatingAdmissionPolicy flotilla-${name}`),
      ...policies.map((name) => `ValidatingAdmissionPolicyBinding flotilla-${name}`),
      'Namespace shop',
    ]);
    const unselected = render(join(directory, 'secrets')).filter(({ metadata }) => !metadata.labels);
    expect(unselected.map(nameOf)).toEqual(['Namespace shop']);

    appendFileSync(
      join(directory, 'kustomization.yaml'),
      'transformers: [deploy/transformers/per-namespace]\n',
    );
    const secrets = join(directory, 'secrets', 'kustomization.yaml');
    writeFileSync(secrets, read(secrets).replace('resources: [namespace.yaml]\n', ''));
    for (const action of ['upgrade', 'renew']) expect((await kubernetes(action, directory)).err).toBe('');
    expect(namesOf(directory).filter((name) => !name.endsWith('.shop'))).toEqual([]);
  });
});
