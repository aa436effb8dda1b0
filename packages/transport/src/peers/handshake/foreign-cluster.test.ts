import { recoveredClusterId } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { MeshLab } from '../../../contract/mesh-lab.ts';

test('both sides keep logging a seed of another cluster, although the store has all its peers', () => {
  const lab = new MeshLab();
  const foreign = lab.store('x', { clusterId: 'c2' });
  lab.store('s2');
  const s1 = lab.store('s1', { seeds: ['s2:7401', 'x:7401'] });
  s1.fabric.want(['s2']);
  for (let round = 0; round < 10; round++) {
    const [refusals, refused] = [foreign.events('peer-refused').length, s1.events('peer-refused-us').length];
    lab.time.advance(15_000);
    expect(foreign.events('peer-refused')[refusals]).toMatchObject({ code: 'wrong-cluster' });
    expect(s1.events('peer-refused-us')[refused]).toMatchObject({ code: 'wrong-cluster' });
  }
  expect([s1.fabric.isUp('s2'), s1.fabric.knownStores()]).toEqual([true, ['s2']]);

  foreign.kill();
  lab.store('x');
  lab.time.advance(15_000);
  const { dials } = s1.fabric.traffic;
  lab.time.advance(60_000);
  expect(s1.fabric.traffic.dials).toBe(dials);
});

test.each([
  ['another cluster', 'c2'],
  ['the cluster before its recovery', 'c1'],
  ['another recovery', recoveredClusterId('c1', 2)],
])('a store of %s with the same identity does not stop this one', (_, clusterId) => {
  const lab = new MeshLab();
  const identity = { storeId: 's1', incarnation: 'same' };
  const stop = vi.fn();
  lab.store('x', { identity, clusterId });
  const own = { identity, clusterId: recoveredClusterId('c1', 1), seeds: ['x:7401'] };
  const s1 = lab.store('s1', { ...own, onTwin: stop, onFenced: stop });
  lab.time.advance(60_000);
  expect(stop).not.toHaveBeenCalled();
  expect(s1.events('peer-refused-us').at(-1)).toMatchObject({ code: 'wrong-cluster' });
});
