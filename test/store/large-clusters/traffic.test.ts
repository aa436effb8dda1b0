import { must, VirtualTime } from '@flotilla/base';
import type { PeerLinks, StateStore } from '@flotilla/ports';
import { MsgpackControlCodec } from '@flotilla/transport';
import { type ClusterConfig, FrameKind } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { Changes, type ChangesOptions } from '../../../packages/store/src/admin/changes.ts';
import type { Forwarding } from '../../../packages/store/src/admin/forwarding.ts';
import { StatusAdmin, type StatusSources } from '../../../packages/store/src/admin/status/status-admin.ts';
import { type SurveyOptions, Surveys } from '../../../packages/store/src/admin/survey.ts';
import { Authorizer } from '../../../packages/store/src/auth/authorizer.ts';
import { ConfigHolder } from '../../../packages/store/src/config/holder.ts';
import { ConfigSubscriber } from '../../../packages/store/src/config/subscriber.ts';
import type { FeatureContext, StoreContext } from '../../../packages/store/src/node/context.ts';
import { largeConfig, reportsOf, votersOf } from './inputs.ts';

const STORES = 100;
const config = largeConfig({ stores: STORES, used: STORES, groups: 3 });
const ids = config.stores.map(({ storeId }) => storeId);

/** Stores that only gossip configs. `deliver` returns the kinds of the frames that it took to settle. */
function gossip(
  first: ClusterConfig,
  members: readonly string[],
  isLinked = (_from: string, _to: string) => true,
) {
  const frames: [from: string, to: string, kind: number, body: Uint8Array][] = [];
  const stores = members.map((storeId) => {
    const holder = new ConfigHolder({ put() {}, commit() {} } as unknown as StateStore, () => {});
    holder.offer(first);
    const send: PeerLinks['send'] = (to, _lane, kind, body) => frames.push([storeId, to, kind, body]) > 0;
    const peers = () => members.filter((id) => id !== storeId && isLinked(storeId, id));
    return {
      holder,
      subscriber: new ConfigSubscriber({
        storeId,
        holder,
        links: { send } as PeerLinks,
        peers,
        now: () => 0,
      }),
    };
  });
  const store = (id: string) => must(stores[members.indexOf(id)], id);
  const deliver = (): number[] => {
    for (const [from, to, kind, body] of frames) store(to).subscriber.onFrame(from, kind, body);
    return frames.splice(0).map(([, , kind]) => kind);
  };
  return { stores, store, deliver, frames };
}

test.each([
  ['all stores', () => true],
  ['one store', (from: string, to: string) => ![from, to].includes('s1') || [from, to].includes('s50')],
])('a config reaches every store in nine frames per store, if the controller reaches %s', (_, isLinked) => {
  const { stores, store, deliver } = gossip(config, ids, isLinked);
  store('s1').holder.offer({ ...config, number: 2 });
  expect(deliver().length).toBeLessThanOrEqual(9 * STORES);
  expect(stores.filter(({ holder }) => holder.config.number === 2)).toHaveLength(STORES);
});

test('a config that arrives with the confirmation of users is forwarded to eight stores', () => {
  const first = { ...config, extensions: { auth: '{"enabled":false,"lastUserId":0,"users":[],"roles":[]}' } };
  const { store, frames } = gossip(first, ids);
  const { holder } = store('s50');
  const timers = new VirtualTime();
  const ports = { clock: timers, stateStore: { commit() {} } };
  const context = { options: {}, ports, timers, now: () => 0, config: () => first, isStopped: () => false };
  const authorizer = new Authorizer(context as unknown as StoreContext, {
    holder,
    latestConfig: (done) => done({ ...first, number: 2 }),
    onChange() {},
    commitFailed() {},
  });
  authorizer.reconcile();
  authorizer.tick();
  timers.advance(1);
  expect([holder.config.number, frames.length]).toEqual([2, 8]);
});

test.each([
  [3, 8],
  [1_000, 2],
])('a store that returns to %i groups receives %i whole configs and decodes one', (groups, count) => {
  const first = largeConfig({ stores: 12, used: 12, groups });
  const peers = ids.slice(1, 12);
  const { store, deliver, frames } = gossip(first, ['s1', ...peers], () => false);
  const { holder, subscriber } = store('s1');
  const decode = vi.spyOn(holder, 'offerEncoded');
  for (const id of peers) {
    store(id).holder.offer({ ...first, number: 2 });
    subscriber.peerUp(id);
  }
  expect(deliver().filter((kind) => kind === FrameKind.config)).toHaveLength(count);
  expect([holder.config.number, decode.mock.calls.length]).toEqual([2, 1]);
  subscriber.tick();
  expect(frames.map(([, to]) => to)).toEqual(['s12']);
});

test.each([
  [undefined, [32, 32, 32, 2 + 6], STORES],
  [['s2', 's3'], [1 + 6], 3],
])(
  'a survey of %j sends batches of %j requests, and decodes a relayed report once',
  (only, batches, count) => {
    const [timers, codec] = [new VirtualTime(), new MsgpackControlCodec()];
    const report = Uint8Array.of(1);
    const sent = new Map<number, number>();
    const request: Forwarding['request'] = (_to, _payload, _limits, done) => {
      sent.set(timers.monoMs(), (sent.get(timers.monoMs()) ?? 0) + 1);
      done({ kind: 'answer', payload: codec.encode({ result: { report } }) });
    };
    const links = { isUp: (id: string) => id !== 's2', peers: () => [] };
    const options = {
      storeId: 's1',
      admin: { serveInternal() {} },
      forwarding: { request },
      config: () => config,
    };
    const surveys = new Surveys({ ...options, links, timers, codec } as unknown as SurveyOptions);
    const sizes: number[] = [];
    const decode = vi.fn(() => 1);
    surveys.define('test', { encode: () => report, decode }, () => 1)(
      {},
      ({ size }) => sizes.push(size),
      only,
    );
    timers.advance(1_000);
    expect([[...sent.values()], sizes]).toEqual([batches, [count]]);
    expect(decode).toHaveBeenCalledTimes(count - 1);
  },
);

test('a replacement surveys only its group and its target', () => {
  const reports = vi.fn();
  const host = { replica: () => ({ isLeader: true, machine: { config } }) };
  const params = { requestId: 'r', plan: false, gid: 1, from: 's4', to: 's100' };
  new Changes({ host, reports } as unknown as ChangesOptions).request(
    { method: 'replace', params },
    'test',
    0,
    () => {},
  );
  expect(reports.mock.calls.map(([, only]) => only)).toEqual([['s100', ...votersOf(1, STORES)]]);
});

test('a status is built once for all its pages, and a first page is never reused', () => {
  const [serve, proven] = [vi.fn(), vi.fn(() => [])];
  const surveys = { define: () => (_: unknown, done: (reports: unknown) => void) => done(reportsOf(config)) };
  const context = {
    admin: { serve, serveAtStore() {} },
    surveys,
    options: {},
    now: () => 0,
    clusterId: () => 'c',
    config: () => config,
  };
  new StatusAdmin(
    context as unknown as FeatureContext,
    { proven, nodes: { learn() {}, nodeOf() {} } } as unknown as StatusSources,
  );
  const builds = ['', '25', '50', '75', '0'].map((after) => {
    serve.mock.calls[0]?.[1]({ params: { after }, reply() {} });
    return proven.mock.calls.length;
  });
  expect(builds).toEqual([1, 1, 1, 1, 2]);
});

test('if all stores miss the base of a delta, its sender answers 1 MiB of polls, and the others spread the config', () => {
  const first = largeConfig({ stores: 16, used: 16, groups: 1_000 });
  const { stores, store, deliver, frames } = gossip(first, ids.slice(0, 16));
  const { holder } = store('s1');
  holder.offer({ ...first, number: 2 });
  frames.length = 0;
  holder.offer({ ...first, number: 3 });
  const whole = deliver().filter((kind) => kind === FrameKind.config);
  expect(whole).toHaveLength(Math.ceil(2 ** 20 / holder.encoded.length));
  expect(stores.map((each) => each.holder.config.number)).toEqual(Array(16).fill(3));
});
