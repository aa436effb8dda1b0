import { readFileSync } from 'node:fs';
import { must } from '@flotilla/base';
import { PlainControlCodec } from '@flotilla/transport';
import {
  adminMethods,
  adminSpecs,
  controlFields,
  FrameKind as knownFrames,
  PERMISSION_DENIED,
} from '@flotilla/wire';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { success } from '../../packages/store/src/admin/replies.ts';
import { AdminRouter } from '../../packages/store/src/admin/router.ts';
import { controlReport, Surveys } from '../../packages/store/src/admin/survey.ts';
import { frameRules } from '../../packages/store/src/auth/rules.ts';
import type { FeatureContext } from '../../packages/store/src/node/context.ts';
import { ClientRouter } from '../../packages/store/src/rpc/client-router.ts';
import { rawClientOf, secure } from '../support/store/auth.ts';
import { ClusterFixture } from '../support/store/cluster.ts';
import type { RawClient } from '../support/store/raw-client.ts';

// Runs the example feature of CONTRIBUTING.md on unchanged routers. Its table rows are added at run time.

const { count, resultOf } = controlFields;
const FrameKind = { ...knownFrames, visit: 200 };
const methodNames = adminMethods as unknown as string[];

function serveVisits({ admin, surveys, clients, codec }: FeatureContext): void {
  let visits = 0;
  clients.serve(FrameKind.visit, () => visits++);

  const report = controlReport(codec, resultOf({ visits: count }));
  const survey = surveys.define('visits', report, () => ({ visits }));

  // @ts-expect-error The method has no row in `AdminParams`.
  admin.serve('visits', ({ reply }) => {
    survey({}, (reports) => {
      const total = [...reports.values()].reduce((sum, each) => sum + each.visits, 0);
      reply(success({ total }));
    });
  });
}

beforeEach(() => {
  methodNames.push('visits');
  Reflect.set(adminSpecs, 'visits', { access: 'monitor', params: {}, result: resultOf({ total: count }) });
  Reflect.set(frameRules, FrameKind.visit, 'open');
});

afterEach(() => {
  methodNames.pop();
  Reflect.deleteProperty(adminSpecs, 'visits');
  Reflect.deleteProperty(frameRules, FrameKind.visit);
  vi.restoreAllMocks();
});

/** Starts stores that call `feature` where `StoreComponents` would: before their handlers are checked. */
function startWith(feature: (context: FeatureContext) => void): ClusterFixture {
  const surveys = vi.spyOn(Surveys.prototype, 'define').mock.contexts;
  const clients = vi.spyOn(ClientRouter.prototype, 'serve').mock.contexts;
  const check = Reflect.get(AdminRouter.prototype, 'assertComplete');
  vi.spyOn(AdminRouter.prototype, 'assertComplete').mockImplementation(function (this: AdminRouter) {
    const context = {
      admin: this,
      surveys: surveys.at(-1),
      clients: clients.at(-1),
      codec: new PlainControlCodec(),
    };
    feature(context as unknown as FeatureContext);
    check.call(this);
  });
  return ClusterFixture.start({ shardCount: 1, groups: [['s1', 's2', 's3']] });
}

function callVisits(cluster: ClusterFixture, client: RawClient): unknown {
  const reply = client.admin('visits', {});
  cluster.until(() => reply.value !== undefined);
  return reply.value;
}

test('the example is the one in CONTRIBUTING.md', () => {
  const source = readFileSync(import.meta.filename, 'utf8').replace(/^ *\/\/ @ts-.*\n/m, '');
  const [example] = must(/^function serveVisits.*?^}$/ms.exec(source) ?? undefined, 'the example');
  expect(readFileSync('CONTRIBUTING.md', 'utf8').replaceAll(/^ {3}/gm, '')).toContain(example);
});

test('a feature serves its frame, its survey and its admin method, also across a partition', () => {
  const cluster = startWith(serveVisits);
  for (const id of ['s1', 's2', 's3', 's3'])
    cluster.client(cluster.store(id)).frame(FrameKind.visit, () => {});
  cluster.run(100);
  expect(callVisits(cluster, cluster.client())).toEqual({ ok: true, result: { total: 4 } });
  cluster.block(/^s1/, /^s3/);
  expect(callVisits(cluster, cluster.client())).toEqual({ ok: true, result: { total: 4 } });
});

test('the method of a feature is authorized by its row', async () => {
  const cluster = startWith(serveVisits);
  await cluster.drive(async () => void (await secure(cluster)));
  expect(callVisits(cluster, rawClientOf(cluster, 'alice'))).toMatchObject({ code: PERMISSION_DENIED });
});

test('a store does not start if a method has no handler', () => {
  expect(() => startWith(() => {})).toThrow('admin method visits has no handler');
});

test('a store does not start if a frame has no handler', () => {
  expect(() => startWith(({ admin }) => admin.serve('visits' as never, () => {}))).toThrow(
    'client frame 200 has no handler',
  );
});

test.each<[string, (context: FeatureContext) => void]>([
  ['client frame 201 has no access rule', ({ clients }) => clients.serve(201, () => {})],
  ['client frame 48 has two handlers', ({ clients }) => clients.serve(FrameKind.write, () => {})],
  ['admin method status has two handlers', ({ admin }) => admin.serve('status', () => {})],
  ['internal request visits has two handlers', ({ admin }) => admin.serveInternal('visits', () => {})],
])('a store does not start if %s', (message, register) => {
  const feature = (context: FeatureContext): void => {
    serveVisits(context);
    register(context);
  };
  expect(() => startWith(feature)).toThrow(message);
});
