import { EMPTY_CONFIG } from '@flotilla/controller';
import type { Host } from '@flotilla/host';
import type { PeerLinks } from '@flotilla/ports';
import { expect, test } from 'vitest';
import { type Component, Lifecycle } from './lifecycle.ts';

test.each([
  ['', 'ours', ['always']],
  ['', '', ['always']],
  ['ours', 'theirs', ['always', 'once-joined']],
  ['ours', 'ours', ['always', 'once-joined', 'default']],
])('a store of cluster "%s" offers a frame from cluster "%s" to %j', (own, senders, expected) => {
  const links = { clusterOf: (_storeId) => senders } as PeerLinks;
  const lifecycle = new Lifecycle({
    links,
    clusterId: () => own,
    host: { tickAfter: () => {} } as Host,
    config: () => EMPTY_CONFIG,
  });
  const offered: string[] = [];
  const declining = (name: string): Component => ({
    onFrame: () => {
      offered.push(name);
      return false;
    },
  });
  lifecycle.register({ ...declining('always'), acceptsFrames: 'always' });
  lifecycle.register({ ...declining('once-joined'), acceptsFrames: 'once-joined' });
  lifecycle.register(declining('default'));
  lifecycle.onFrame('s2', 1, new Uint8Array(0));
  expect(offered).toEqual(expected);
});
