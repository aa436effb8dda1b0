import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { connect, type Db } from '@flotilla/client';
import { afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { ControlPlane } from '../../../tools/deploy/control-plane.ts';
import { recipe, writeWorkspace } from '../../../tools/deploy/guide.ts';
import { render } from '../../../tools/deploy/kustomize.ts';
import { Nodes, PODS } from '../../../tools/deploy/nodes.ts';
import { outputOf } from '../../../tools/deploy/pod.ts';
import { resolveFrom } from '../../../tools/deploy/pod-names.ts';
import { PodNetwork } from '../../../tools/deploy/pod-network.ts';
import { createStorageClass, listClaims } from '../../../tools/deploy/provisioner.ts';
import { ofKind } from '../../../tools/deploy/resources.ts';
import { compile } from '../../../tools/image.ts';
import { Appenders } from '../../support/process/appenders.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, root } from '../../support/process/running.ts';
import { pause, until } from '../../support/process/waits.ts';

// Follows the recipes of docs/operations/kubernetes.md against a real API server, scheduler and controller
// manager. Stores and jobs are local processes; see `tools/deploy/nodes.ts`.

/** Only a hung step should reach this. A rolling restart takes minutes on a busy machine. */
const WAIT_MS = 600_000;
let workspace: string;
let plane: ControlPlane;
let network: PodNetwork;
let nodes: Nodes;

beforeAll(() => {
  process.env.PATH = [join(root, 'node_modules/.cache/control-plane/bin'), process.env.PATH].join(delimiter);
  const programs = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubectl'];
  const missing = programs.filter((program) => spawnSync(program, ['--help']).error !== undefined);
  if (missing.length > 0) throw new Error(`${missing.join(', ')} not found: run .ci/install-control-plane`);
  compile();
}, 600_000);

beforeEach(async () => {
  workspace = temporaryDirectory();
  writeWorkspace(workspace);
  plane = await ControlPlane.start(temporaryDirectory());
  await createStorageClass(plane);
  await run('kubectl label namespace default pod-security.kubernetes.io/enforce=restricted');
  const directory = temporaryDirectory();
  network = new PodNetwork(ofKind(render(join(root, 'deploy', 'base')), 'Service'), directory, plane.url);
  nodes = new Nodes(plane, network, directory);
  for (const zone of ['a', 'b', 'c']) await nodes.add(`${zone}1`, zone);
}, 600_000);

afterEach(async () => {
  await nodes?.stop();
  await plane?.stop();
  await endAll();
  removeDirectories();
});

/** Runs one command of a recipe. There is no kubelet to serve `kubectl exec`, so it is emulated. */
async function run(command: string): Promise<string> {
  const [, pod, args = ''] = /^kubectl exec (\S+) -- flotilla (.+)$/.exec(command) ?? [];
  const running = pod === undefined ? plane.shell(command, workspace) : nodes.exec(pod, args.split(' '));
  const timer = setTimeout(() => running.signal('SIGKILL'), WAIT_MS);
  const lines = await outputOf(running, command).finally(() => clearTimeout(timer));
  return lines.join('\n');
}

async function follow(heading: string, adapt = (command: string): string => command): Promise<void> {
  const startedMs = performance.now();
  try {
    for (const command of recipe(heading)) await run(adapt(command));
  } catch (error) {
    console.log(await run('kubectl get pods,jobs,persistentvolumeclaims,events --output=wide'));
    for (const { container } of nodes.podsOf('flotilla-scaler')) console.log(container.err.join('\n'));
    throw error;
  }
  console.log(`${heading}: ${Math.round((performance.now() - startedMs) / 1_000)} s`);
}

function eventually(what: string, isTrue: () => boolean | Promise<boolean>): Promise<unknown> {
  return until(what, async () => (await isTrue()) || pause(300), WAIT_MS);
}

/** Returns the zones of each group's replicas, as in `abc`, once no replica is missing or being replaced. */
async function settledZones(db: Db): Promise<string[]> {
  await eventually('a healthy cluster', async () => {
    const { health, groups } = await db.admin.status();
    return health === 'healthy' && groups.every(({ incoming }) => incoming === undefined);
  });
  const { stores, groups } = await db.admin.status();
  const zoneOf = (id: string) => stores.find(({ storeId }) => storeId === id)?.zone;
  return groups.map(({ replicas }) =>
    replicas
      .map(({ storeId }) => zoneOf(storeId))
      .sort()
      .join(''),
  );
}

async function runJob(name: string): Promise<void> {
  await run(`kubectl create -k deploy/jobs/${name}`);
  await run(`kubectl wait --for=condition=Complete --timeout=24h job/flotilla-${name}`);
  await run(`kubectl delete job flotilla-${name}`);
}

function evict(name: string): Promise<unknown> {
  return plane.call('POST', `${PODS}/${name}/eviction`, {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { name },
  });
}

/** Connects to a new cluster, and checks that no request fails during the scenario. */
async function underLoad(scenario: (db: Db, load: Appenders) => Promise<void>): Promise<void> {
  resolveFrom(network.names);
  await using db = await connect({ endpoints: 'flotilla:7401', timeoutMs: 60_000 });
  const { stores } = await db.admin.status();
  // This version of Kubernetes does not label pods, so the zones came from the API server.
  expect(stores.map(({ zone, node }) => `${zone} ${node}`).sort()).toEqual(['a a1', 'b b1', 'c c1']);
  for (let at = 0; at < 200; at++) await db.put(`ballast${at}`, new Uint8Array(65_536));
  const keys = Array.from({ length: 24 }, (_, at) => `key${at}`);
  const load = new Appenders(db, { writers: 4, keys, restMs: 100 });
  await Promise.race([scenario(db, load), nodes.done]);
  await load.stop();
  console.log(`${load.acknowledged} appends, slowest ${Math.round(load.slowestMs)} ms`);
  expect([...load.refusals]).toEqual([]);
  expect(await load.check()).toEqual([]);
}

/** Evicts the job while shards are moving. It must not count as complete, and its next pod must finish. */
async function grow(db: Db): Promise<void> {
  await db.admin.policy({ moveBytesPerSecond: 16_384 });
  const interrupt = async (): Promise<void> => {
    const { name, container } = await until('the job', () => nodes.podsOf('flotilla-join')[0], WAIT_MS);
    await container.line(/\d+ of \d+ shards/);
    await evict(name);
    expect((await container.exit).code).toBe(1);
    await db.admin.policy({ moveBytesPerSecond: 0 });
  };
  await run('kubectl scale statefulset/flotilla --replicas=6');
  await run('kubectl rollout status statefulset/flotilla');
  await Promise.all([runJob('join'), interrupt()]);
  expect(nodes.podsOf('flotilla-join')).toHaveLength(2);
  expect(await db.admin.moves()).toEqual([]);
  expect(await settledZones(db)).toEqual(['abc', 'abc', 'abc', 'abc']);
  const { stores } = await db.admin.status();
  expect(stores.map(({ replicas }) => replicas)).toEqual([3, 3, 3, 1, 1, 1]);
}

async function loseZone(db: Db, load: Appenders): Promise<void> {
  const lost = await nodes.lose('c1');
  expect(lost).toHaveLength(2);
  await load.more(100);
  await eventually('the disruption budget to notice', async () => {
    const allowed = await run('kubectl get pdb flotilla --output=jsonpath={.status.disruptionsAllowed}');
    return allowed === '0';
  });
  for (const pod of lost)
    await follow('Replacing a lost node', (command) => command.replace('flotilla-2', pod));
  expect((await settledZones(db)).join()).not.toContain('c');
  expect(await run('kubectl exec flotilla-0 -- flotilla doctor')).toMatch(/Advice: Losing (zone|node) [ab]/);

  // Every pod is pinned to its volume, while an empty node and a lost zone both increase the skew.
  await nodes.add('a2', 'a');
  await follow('Restarting');

  await nodes.add('c2', 'c');
  await run('kubectl cordon a2');
  for (const pod of lost) {
    await follow('Replacing a lost node', (command) =>
      command.replace('flotilla-2', pod).replace(' --force', ''),
    );
  }
  expect(await settledZones(db)).toEqual(['abc', 'abc', 'abc', 'abc']);
}

async function shrink(db: Db): Promise<void> {
  await runJob('drain');
  await run('kubectl scale statefulset/flotilla --replicas=3');
  await run('kubectl wait --for=delete --timeout=5m pod flotilla-3 flotilla-4 flotilla-5');
  await run('kubectl exec flotilla-0 -- flotilla forget flotilla-3 flotilla-4 flotilla-5');
  await run('kubectl delete pvc data-flotilla-3 data-flotilla-4 data-flotilla-5');
  expect(await settledZones(db)).toEqual(['abc', 'abc', 'abc', 'abc']);
  await runJob('leave');
  await eventually('group 3 to be removed', async () => (await db.admin.config()).groups.length === 2);
  const { stores } = await db.admin.status();
  expect(stores.map(({ storeId }) => storeId)).toEqual(['flotilla-0', 'flotilla-1', 'flotilla-2']);
}

async function addScalerAndGrowVolumes(db: Db): Promise<void> {
  // This update would otherwise reset the replica count to 1.
  await expect(run('kubectl apply -k deploy/overlays/scaled')).rejects.toThrow(/Forbidden/);
  const file = join(workspace, 'deploy', 'base', 'stores.yaml');
  writeFileSync(file, readFileSync(file, 'utf8').replace('storage: 50Gi', 'storage: 100Gi'));
  await expect(run('kubectl apply -k deploy/overlays/three-zone')).rejects.toThrow(/Forbidden/);
  const incarnations = async () => (await db.admin.config()).stores.map(({ incarnation }) => incarnation);
  const before = await incarnations();
  await follow('Growing volumes');
  await follow('Recreating the StatefulSet');
  await follow('Installing');
  const sizes = (await listClaims(plane)).map(({ spec }) => spec.resources.requests.storage);
  expect(sizes).toEqual(['100Gi', '100Gi', '100Gi']);
  expect(await incarnations()).toEqual(before);
}

async function expectEven(db: Db, count: number): Promise<void> {
  expect(await settledZones(db)).toEqual(Array(count + 1).fill('abc'));
  const { stores, groups } = await db.admin.config();
  const voters = groups.flatMap(({ replicas }) => replicas.map(({ storeId }) => storeId));
  expect(stores.map(({ storeId }) => voters.filter((id) => id === storeId).length)).toEqual(
    Array(count).fill(3),
  );
  expect(await run('kubectl get statefulset flotilla --output=jsonpath={.status.replicas}')).toBe(`${count}`);
}

async function evictScalerDuringMoves(db: Db): Promise<void> {
  await db.admin.policy({ moveBytesPerSecond: 16_384 });
  await eventually('shards to move', async () => (await db.admin.moves()).length > 0);
  await evict(nodes.podsOf('flotilla-scaler')[0]?.name ?? '');
  await eventually('another scaler', () => nodes.podsOf('flotilla-scaler').length === 2);
  await db.admin.policy({ moveBytesPerSecond: 0 });
}

/** Flux takes over the fields of kubectl's managers, so that its next apply removes those that the overlay lacks. */
async function applyAsFlux(): Promise<void> {
  type Entry = { manager: string; subresource?: string };
  const path = '/apis/apps/v1/namespaces/shop/statefulsets/flotilla';
  const manager = 'kustomize-controller';
  for (;;) {
    const { metadata } = await plane.call<{ metadata: { managedFields: Entry[] } }>('GET', path);
    const managedFields = metadata.managedFields.filter((entry) => entry.manager !== manager);
    const taken = managedFields.find((entry) => entry.manager.startsWith('kubectl') && !entry.subresource);
    if (taken === undefined) return;
    Object.assign(taken, { manager, operation: 'Apply' });
    await plane.call('PATCH', path, { metadata: { managedFields } });
    await run(
      `kubectl apply --server-side --force-conflicts --field-manager=${manager} -k shop/stores -l app.kubernetes.io/component=store`,
    );
  }
}

test('the API server accepts every overlay and job', async () => {
  await run('kubectl create namespace shop');
  const overlays = ['dev', 'scaled', 'three-zone', 'three-zone-tls'].map((name) => `deploy/overlays/${name}`);
  const jobs = ['first-groups', 'join', 'leave', 'drain', 'backup', 'restore'].map(
    (name) => `deploy/jobs/${name}`,
  );
  for (const directory of [...overlays, ...jobs, 'shop/stores', 'shop/join']) {
    expect(await run(`kubectl create --dry-run=server -k ${directory}`)).toContain('created');
  }
});

test('only the scaler may remove pods, also after a second installation', async () => {
  // No pod runs in this namespace.
  const kubectl = (args: string): Promise<string> => run(`kubectl -n shop ${args}`);
  const refused = (args: string, advice: string): Promise<unknown> =>
    eventually(`a refusal of ${args}`, async () =>
      (await kubectl(`${args} --dry-run=server`).catch(String)).includes(`Flotilla uses 6 pods: ${advice}`),
    );
  await kubectl('create namespace shop');
  await kubectl('apply -k shop/stores');
  await kubectl(`patch configmap flotilla-scaler -p '{"data":{"minReplicas":"6"}}'`);
  await kubectl('delete statefulset flotilla --cascade=orphan');
  await refused('apply -k deploy/base', 'create');
  await kubectl('apply -k shop/stores');
  await kubectl('delete -k shop/stores --ignore-not-found');
  // The API server reloads its policies every second.
  await pause(3_000);
  await kubectl('apply -k shop/stores');
  await kubectl('scale statefulset/flotilla --replicas=6');
  await refused('scale statefulset/flotilla --replicas=5', 'change');
  await refused('scale statefulset/flotilla --replicas=0', 'change');
  await refused(`patch statefulset flotilla -p '{"spec":{"ordinals":{"start":3}}}'`, 'change');
  await refused(`patch statefulset/flotilla -p '{"spec":{"replicas":null}}'`, 'change');
  const asAutoscaler = '--as=system:serviceaccount:kube-system:horizontal-pod-autoscaler';
  const scale = {
    apiVersion: 'autoscaling/v1',
    kind: 'Scale',
    metadata: { name: 'flotilla' },
    spec: { replicas: 7 },
  };
  writeFileSync(join(workspace, 'scale.json'), JSON.stringify(scale));
  await expect(
    kubectl(
      `replace --raw /apis/apps/v1/namespaces/shop/statefulsets/flotilla/scale -f scale.json ${asAutoscaler}`,
    ),
  ).rejects.toThrow('Flotilla uses 6 pods: change');
  const asScaler = '--as=system:serviceaccount:shop:flotilla-scaler';
  await kubectl(`scale statefulset/flotilla --replicas=5 ${asScaler}`);
  await expect(kubectl(`rollout restart statefulset/flotilla ${asScaler}`)).rejects.toThrow('forbidden');
  await kubectl('delete deployment,rolebinding flotilla-scaler');
  await kubectl('scale statefulset/flotilla --replicas=0');
}, 300_000);

test('forced applies keep the pods, and the unchanged overlay can be applied after any deletion', async () => {
  // No pod runs in this namespace, so the test takes the steps of the scaler.
  await run('kubectl create namespace shop');
  await run('kubectl config set-context --current --namespace=shop');
  const stores = '--selector=app.kubernetes.io/component=store';
  const livePods = () =>
    run(
      `kubectl get pods ${stores} -o 'jsonpath={.items[*].metadata.uid}{.items[*].metadata.deletionTimestamp}'`,
    );
  const setCount = async (): Promise<void> => {
    await run('kubectl scale statefulset/flotilla --replicas=6');
    await run('kubectl wait --for=jsonpath={.status.observedGeneration}=2 --timeout=5m statefulset/flotilla');
    await run('kubectl wait --for=jsonpath={.status.replicas}=6 --timeout=5m statefulset/flotilla');
  };
  await run('kubectl apply -k shop/stores');
  await run(`kubectl patch configmap flotilla-scaler -p '{"data":{"minReplicas":"6"}}'`);
  await setCount();
  await eventually('the policies', async () =>
    (await run('kubectl delete statefulset flotilla --dry-run=server').catch(String)).includes(
      'would stop all',
    ),
  );
  const before = await livePods();
  const manifest = await run('kubectl kustomize shop/stores');
  for (const [command, text, refusal] of [
    ['apply --force', manifest.replace('  serviceName:', '  replicas: 3\n$&'), 'uses 6 pods'],
    ['apply --force', manifest.replace('200Gi', '300Gi'), 'would stop all'],
    [
      'apply --force',
      manifest.replace('operator: Exists', 'operator: NotIn\n      values: [x]'),
      'would stop all',
    ],
    ['replace', manifest, 'uses 6 pods'],
    ['replace --force', manifest, 'would stop all'],
  ] as const) {
    const set = text.split('\n---\n').find((each) => each.includes('\nkind: StatefulSet'));
    writeFileSync(join(workspace, 'set.yaml'), set ?? '');
    await expect(run(`kubectl ${command} -f set.yaml`)).rejects.toThrow(refusal);
  }

  await run('kubectl delete statefulset flotilla --cascade=orphan');
  await run('kubectl apply -k shop/stores');
  await run('kubectl wait --for=jsonpath={.status.observedGeneration}=1 --timeout=5m statefulset/flotilla');
  await setCount();
  await applyAsFlux();
  expect(await livePods()).toBe(before);

  for (const command of recipe('Recreating the StatefulSet').slice(0, -1))
    await run(command.replace('deploy/overlays/scaled', 'shop/stores'));
  await applyAsFlux();
  expect(await livePods()).toBe(before);
  await run('kubectl delete pod flotilla-5 --dry-run=server');

  await run('kubectl delete rolebinding flotilla-scaler');
  await run('kubectl delete statefulset flotilla');
  expect(await run('kubectl apply -k shop/stores')).toContain('statefulset.apps/flotilla created');
}, 600_000);

test('one number takes a cluster from three stores to six, to three, and to six on the retained volumes', async () => {
  await follow('Installing');
  await underLoad(async (db) => {
    await expectEven(db, 3);
    const pods = () => run('kubectl get pods -o jsonpath={.items[*].metadata.uid}');
    const original = await pods();
    await run('kubectl delete statefulset flotilla --cascade=orphan');
    await run('kubectl apply -k deploy/overlays/scaled');
    await run('kubectl wait --for=jsonpath={.status.observedGeneration}=2 --timeout=5m statefulset/flotilla');
    await follow('Installing');
    expect(await pods()).toBe(original);
    await Promise.all([evictScalerDuringMoves(db), follow('Scaling')]);
    await expectEven(db, 6);
    const incarnations = async () => (await db.admin.config()).stores.map(({ incarnation }) => incarnation);
    const before = await incarnations();
    await expect(run('kubectl apply -k deploy/overlays/three-zone')).rejects.toThrow(/Forbidden/);
    // The overlay still asks for three stores.
    await follow('Installing');
    await expectEven(db, 3);
    await follow('Scaling');
    await expectEven(db, 6);
    expect(await incarnations()).toEqual(before);
    await run('kubectl exec flotilla-0 -- flotilla verify');
  });
}, 3_600_000);

test('with jobs, a cluster grows to six stores, survives the loss of a zone and shrinks to three', async () => {
  await run('kubectl apply -k deploy/overlays/three-zone');
  await run('kubectl rollout status statefulset/flotilla');
  await runJob('first-groups');
  await underLoad(async (db, load) => {
    await grow(db);
    await loseZone(db, load);
    await shrink(db);
    await addScalerAndGrowVolumes(db);
  });
}, 3_600_000);
