import { expect, test } from 'vitest';
import { environmentOf } from './environment.ts';
import type { Container } from './resources.ts';

const pod = {
  name: 'flotilla-4',
  namespace: 'data',
  node: 'n1',
  labels: { 'topology.kubernetes.io/zone': 'b' },
};

function variables(env: Container['env']): Record<string, string> {
  return environmentOf({ name: 'store', image: 'flotilla:1', ...(env && { env }) }, pod);
}

function field(name: string, fieldPath: string) {
  return { name, valueFrom: { fieldRef: { fieldPath } } };
}

test('a variable may reference earlier ones, and an unknown reference is left unchanged', () => {
  const env = [
    { name: 'HOST', value: '$(POD).peers' },
    field('POD', 'metadata.name'),
    { name: 'ADDRESS', value: '$(POD).peers:7401' },
  ];
  expect(variables(env)).toEqual({
    HOST: '$(POD).peers',
    POD: 'flotilla-4',
    ADDRESS: 'flotilla-4.peers:7401',
  });
});

test('a missing label is empty, and an unknown field is rejected', () => {
  const zone = (name: string) => variables([field('ZONE', `metadata.labels['${name}']`)]);
  expect(zone('topology.kubernetes.io/zone')).toEqual({ ZONE: 'b' });
  expect(zone('zone')).toEqual({ ZONE: '' });
  expect(() => variables([field('IP', 'status.podIP')])).toThrow(/does not know the field status\.podIP/);
});
