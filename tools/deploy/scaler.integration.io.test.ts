import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { KubernetesObjects } from '../../packages/cli/src/cluster/scale/kubernetes/objects.ts';
import { Scaler } from '../../packages/cli/src/cluster/scale/kubernetes/scaler.ts';
import { CommandFailure } from '../../packages/cli/src/framework/failure.ts';
import { runInProcess } from '../../packages/cli/src/testing/run-in-process.ts';
import type { Db, ScaleOptions, ScalePlan } from '../../packages/client/src/index.ts';
import { removeDirectories, temporaryDirectory } from '../../test/support/process/resources.ts';
import { MockApi, NAMESPACE } from './mock-api.ts';

// The scaler's decisions, with a mock API server and a mock cluster. The long suite `control-plane` uses real ones.

afterAll(removeDirectories);

const store = (ordinal: number, draining = false) => ({ storeId: `flotilla-${ordinal}`, draining });

/** A cluster that has been scaled to `count` stores. Only the first three have replicas. */
async function scaledTo(count: number) {
  const api = await MockApi.start(temporaryDirectory());
  onTestFinished(() => api.close());
  const state = {
    clusterId: 'ours',
    minReplicas: `${count}`,
    stores: `${count}`,
    status: `scaled to ${count} stores`,
  };
  Object.assign(api, { target: `${count}`, replicas: count, pods: count, state });
  const stores = Array.from({ length: count }, (_, ordinal) => store(ordinal));
  const group = { replicas: stores.slice(0, 3) };
  const config = { stores, controller: { ...group, founders: group.replicas }, groups: [group] };
  const runs: (ScaleOptions & { finish(): void; fail(error: Error): void })[] = [];
  const admin = {
    config: vi.fn(async () => config),
    status: async () => config,
    scale: (options: ScaleOptions) =>
      new Promise((resolve, fail) => {
        options.signal?.addEventListener('abort', fail);
        runs.push({ ...options, finish: () => resolve({ notes: [] }), fail });
      }),
    forget: vi.fn(async (id: string) =>
      stores.splice(
        stores.findIndex(({ storeId }) => storeId === id),
        1,
      ),
    ),
  };
  const connect = vi.fn(async () => ({ clusterId: 'ours', admin, close: async () => {} }) as unknown as Db);
  const location = { api: api.url, credentials: api.credentials, namespace: NAMESPACE, name: 'flotilla' };
  const log: string[] = [];
  const scaler = new Scaler(new KubernetesObjects(location), connect, (text) => log.push(text));
  const rounds = async (times: number): Promise<void> => {
    for (let round = 0; round < times; round++) await scaler.reconcile();
  };
  return { api, config, stores, group, runs, admin, connect, log, rounds, scaler };
}

test('pods are protected and added without a cluster, but never removed', async () => {
  const { api, connect, rounds } = await scaledTo(6);
  Object.assign(api, { replicas: 1, state: {} });
  connect.mockRejectedValue(new CommandFailure('no store responds'));
  await rounds(1);
  expect(api.patches.slice(0, 2)).toEqual([{ minReplicas: '6', stores: '' }, { replicas: 6 }]);
  Object.assign(api, { target: '3', replicas: 2 });
  await rounds(2);
  expect(api).toMatchObject({
    replicas: 6,
    state: { minReplicas: '6', status: 'waiting: no store responds' },
  });
});

test('the scaler is ready only after it has seen the cluster, and not while it is denied', async () => {
  const { admin, rounds, scaler } = await scaledTo(3);
  const states = [scaler.isReady];
  for (const isDenied of [false, true, false]) {
    if (isDenied) admin.config.mockRejectedValueOnce(new CommandFailure('permission denied'));
    await rounds(1);
    states.push(scaler.isReady);
  }
  expect(states).toEqual([false, true, false, true]);
});

test('a recovered cluster is not reported as scaled until its groups have three replicas', async () => {
  const { api, stores, group, runs, admin, connect, rounds } = await scaledTo(3);
  const clusterId = 'ours-r1-00000000';
  connect.mockResolvedValue({ clusterId, admin, close: async () => {} } as unknown as Db);
  Object.assign(api.state, { clusterId });
  Object.assign(group, { replicas: [store(0)] });
  await rounds(2);
  expect([runs.length, api.state.stores]).toEqual([1, '']);
  group.replicas = stores;
  runs[0]?.finish();
  await rounds(2);
  expect(api.state).toMatchObject({ stores: '3', status: 'scaled to 3 stores' });
});

test('the status names a group with fewer replicas than before a recovery, however long ago', async () => {
  const { api, config, group, connect, rounds } = await scaledTo(5);
  Object.assign(group, { gid: 1 });
  Object.assign(config.controller, { gid: 0 });
  const former = { ...config, groups: [{ ...group, replicas: config.stores }] };
  const history = Array.from({ length: 1_200 }, (_, at) => ({
    number: at + 1,
    author: at === 200 || at === 201 ? 'flotilla recover' : 'root',
  }));
  const admin = {
    config: async (number = history.length) => (number === 200 ? former : { ...config, number }),
    configs: vi.fn(async (from: number, limit: number) => ({
      configs: history.slice(from - 1, from - 1 + limit),
    })),
  };
  const clusterId = 'ours-r1-00000000';
  connect.mockResolvedValue({ clusterId, admin } as unknown as Db);
  Object.assign(api.state, { clusterId });
  await rounds(2);
  expect(api.state.status).toMatch(/^scaled to 5 stores; .*\(group 1 has 3 of 5\)/);
  expect(admin.configs).toHaveBeenCalledTimes(3);
});

test('a pod is removed after its drain, and its store is forgotten after its deletion', async () => {
  const { api, stores, runs, admin, rounds } = await scaledTo(4);
  api.target = '3';
  await rounds(2);
  expect(runs).toMatchObject([
    { stores: ['flotilla-0', 'flotilla-1', 'flotilla-2'], without: ['flotilla-3'] },
  ]);
  expect(api).toMatchObject({ replicas: 4, state: { minReplicas: '4', stores: '' } });
  stores[3] = store(3, true);
  runs[0]?.finish();
  await rounds(3);
  expect(api).toMatchObject({ replicas: 3, state: { status: 'waiting: Kubernetes must delete flotilla-3' } });
  expect(admin.forget).not.toHaveBeenCalled();
  api.pods = 3;
  await rounds(2);
  expect(admin.forget.mock.calls).toEqual([['flotilla-3']]);
  expect(api.state).toEqual({
    clusterId: 'ours',
    minReplicas: '3',
    stores: '3',
    status: 'scaled to 3 stores',
  });
  expect(runs).toHaveLength(1);
});

test.each([{ replicas: [store(4)] }, { learners: [store(4)] }, { change: { add: store(4) } }])(
  'a draining store gets its pod back if a group has %j',
  async (fields) => {
    const { api, stores, group, rounds } = await scaledTo(3);
    stores.push(store(4, true));
    Object.assign(group, fields);
    await rounds(1);
    expect(api).toMatchObject({ replicas: 5, state: { minReplicas: '5' } });
  },
);

test.each([
  ['zone', 'aabc', [0, 2, 3], 3, 'zone a (flotilla-0 and flotilla-1)'],
  ['node', 'abbc', [0, 2, 3], 3, 'node b (flotilla-1 and flotilla-2)'],
  ['zone', 'aaabcb', [1, 2, 3, 4, 5], 5, 'zone a (flotilla-0, flotilla-1 and flotilla-2)'],
  ['zone', 'abca', [1, 2, 3], 3, undefined],
  ['zone', 'aabca', [2, 3, 4], 4, undefined],
  ['zone', 'aabb', [0, 2, 3], 3, undefined],
  ['zone', 'aabc', [0, 1, 2], 3, undefined],
])(
  'with the %ss %s and voters %j, shrinking to %i waits for: %s',
  async (level, labels, voters, target, domain) => {
    const { api, stores, group, runs, log, rounds } = await scaledTo(labels.length);
    for (const [at, each] of stores.entries()) Object.assign(each, { [level]: labels[at] });
    group.replicas = voters.map((ordinal) => store(ordinal));
    api.target = `${target}`;
    await rounds(2);
    expect(log).toEqual(domain ? [expect.stringContaining(`a quorum would depend on ${domain}: keep`)] : []);
    expect(runs).toHaveLength(domain ? 0 : 1);
    expect(api).toMatchObject({ replicas: labels.length, state: { stores: '' } });
  },
);

test('no pod is removed if the number changes during the decision', async () => {
  const { api, config, admin, rounds } = await scaledTo(3);
  api.replicas = 6;
  admin.config.mockImplementationOnce(async () => {
    api.target = '6';
    return config;
  });
  await rounds(1);
  expect(api).toMatchObject({ replicas: 6, state: { status: expect.stringContaining('status 409') } });
});

test('a reversed change stops its run, and removes pods that never started', async () => {
  const { api, runs, rounds } = await scaledTo(3);
  api.target = '1024';
  await rounds(2);
  api.target = '3';
  await rounds(3);
  expect(runs.map(({ stores, signal }) => `${stores?.length} ${signal?.aborted}`)).toEqual([
    '1024 true',
    '3 false',
  ]);
  expect(api.replicas).toBe(3);
});

test('a suspended scaler starts no step until it has read the number again', async () => {
  const { api, runs, rounds } = await scaledTo(4);
  const now = vi.spyOn(Date, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const beforeSteps = () => runs[0]?.onProgress?.({ copies: 1 } as ScalePlan);
  api.target = '3';
  await rounds(1);
  now.mockReturnValue(15_000);
  expect(beforeSteps).not.toThrow();
  now.mockReturnValue(15_001);
  expect(beforeSteps).toThrow('last read over');
  await rounds(1);
  expect(beforeSteps).not.toThrow();
});

test.each([
  ['fewest', 'a new', true],
  ['per-store', 'a new', false],
  [undefined, 'a new', undefined],
  ['fewest', 'an existing', undefined],
  ['few', 'an existing', undefined],
])('with the initial groups %s, %s cluster is scaled with fewestGroups %s', async (text, age, expected) => {
  const { api, config, runs, rounds } = await scaledTo(3);
  Object.assign(api, { initialGroups: text, target: '4' });
  if (age === 'a new') config.groups = [];
  await rounds(2);
  expect(runs.map(({ fewestGroups }) => fewestGroups)).toEqual([expected]);
});

test('a new cluster gets no groups while their annotation is invalid', async () => {
  const { api, config, runs, rounds } = await scaledTo(3);
  api.initialGroups = 'few';
  config.groups = [];
  await rounds(1);
  expect([runs, api.state.status]).toEqual([[], expect.stringContaining('to fewest or per-store')]);
});

test('a restarted scaler leaves empty and drained stores alone, but gives an accepted new cluster its groups', async () => {
  const { api, config, stores, runs, rounds } = await scaledTo(5);
  stores[4] = store(4, true);
  await rounds(2);
  expect([...runs, ...api.patches]).toEqual([]);
  config.groups = [];
  api.state.clusterId = 'former';
  await rounds(1);
  expect([runs, api.state.clusterId]).toEqual([[], 'former']);
  api.state.clusterId = '';
  await rounds(1);
  expect(runs).toHaveLength(1);
});

test('a refusal is logged once, and retried on a new connection', async () => {
  const { api, runs, connect, log, rounds } = await scaledTo(4);
  api.target = '3';
  for (const attempt of [0, 1]) {
    await rounds(1);
    runs[attempt]?.fail(new CommandFailure('too few stores'));
    await rounds(1);
  }
  expect(log).toEqual(['waiting: too few stores']);
  expect(connect).toHaveBeenCalledTimes(2);
  expect(api.replicas).toBe(4);
});

test('a store outside the StatefulSet stops scaling, unless it has only read replicas', async () => {
  const { api, stores, group, runs, rounds } = await scaledTo(4);
  api.target = '3';
  stores.push({ storeId: 'flotilla-eu-7', draining: false });
  await rounds(1);
  expect(api.state.status).toContain('outside the StatefulSet flotilla (flotilla-eu-7)');
  expect(runs).toEqual([]);
  Object.assign(group, { learners: stores.slice(4) });
  await rounds(1);
  expect(runs).toMatchObject([{ without: ['flotilla-3'] }]);
});

test('without a valid number, the pods are only protected', async () => {
  const { api, connect, rounds } = await scaledTo(4);
  Object.assign(api, { target: '', state: {} });
  await rounds(1);
  for (api.target of ['', '2', '1025', '1e1', 'six']) {
    await rounds(1);
    const status = expect.stringContaining('a number from 3 to 1024');
    expect(api).toMatchObject({ replicas: 4, state: { minReplicas: '4', status } });
  }
  expect(connect).not.toHaveBeenCalled();
});

test('an invalid minimum in the ConfigMap is replaced, and never becomes the replica count', async () => {
  const { api, rounds } = await scaledTo(4);
  for (const minReplicas of ['Infinity', '4.5', '1025']) {
    api.state = { ...api.state, minReplicas };
    await rounds(1);
    expect(api).toMatchObject({ replicas: 4, state: { minReplicas: '4' } });
  }
  Object.assign(api, { replicas: 1_025, state: {} });
  await rounds(3);
  expect(api.replicas).toBe(4);
});

test('another cluster is not scaled and removes no pod, until the operator accepts it', async () => {
  const { api, config, group, runs, rounds } = await scaledTo(3);
  Object.assign(api, { replicas: 5, state: { clusterId: 'former', minReplicas: '5' } });
  for (config.groups of [[], [group]]) await rounds(1);
  expect(api).toMatchObject({ replicas: 5, state: { status: expect.stringContaining('remove clusterId') } });
  expect(runs).toEqual([]);
  api.state = { minReplicas: '5' };
  await rounds(2);
  expect(api).toMatchObject({ replicas: 3, state: { clusterId: 'ours' } });
});

test('the status explains a response from another kind of server, and a timeout', async () => {
  const { api, log, rounds } = await scaledTo(3);
  for (const body of ['<html>', '{}']) {
    api.intercept = (response) => response.end(body);
    await rounds(1);
  }
  const timeout = new AbortController();
  const timer = vi.spyOn(AbortSignal, 'timeout').mockReturnValue(timeout.signal);
  onTestFinished(() => timer.mockRestore());
  api.intercept = () => timeout.abort();
  await rounds(1);
  expect(log).toEqual([
    expect.stringContaining('not a Kubernetes object'),
    expect.stringContaining('did not respond within'),
  ]);
});

test('the scaler outlasts an expired token and an oversized response', async () => {
  const { api, log, rounds } = await scaledTo(3);
  api.token = 'second';
  await rounds(1);
  writeFileSync(join(api.credentials, 'token'), api.token);
  for (api.target of ['3'.repeat(8 * 1024 * 1024), '3']) await rounds(1);
  expect(log.join('\n')).toMatch(/status 401: refused\n.*too large.*\nscaled to 3 stores$/);
});

test('the command rejects invalid options before any request', async () => {
  const { api } = await scaledTo(3);
  const valid = [
    '--statefulset=flotilla',
    `--kubernetes-api=${api.url}`,
    `--kubernetes-credentials=${temporaryDirectory()}`,
  ];
  for (const [options, message] of [
    [[...valid, '--plan'], 'cannot be used with --plan'],
    [[...valid, '--statefulset=sts/flotilla'], 'not the name of a StatefulSet'],
    [[...valid, `--kubernetes-api=${api.url.replace('https', 'http')}`], 'not an HTTPS URL'],
    [valid, 'Outside a pod, the scaler needs --kubernetes-credentials'],
  ] as const) {
    expect(await runInProcess(['scale', ...options])).toMatchObject({
      code: 1,
      err: expect.stringContaining(message),
    });
  }
});
