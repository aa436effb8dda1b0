import { expect, test } from 'vitest';
import { checkNodeOptions, checkRuntime } from './check-options.ts';

const valid = { dataDir: 'data', apply: () => {} };
const eight = Object.fromEntries([...'abcdefgh'].map((id, at) => [id, `127.0.0.1:${at + 1}`]));

test.each([
  [{ dataDir: undefined }, 'dataDir is missing'],
  [{ dataDir: '"data"' }, 'includes quotes'],
  [{ dataDir: 'data\r' }, 'carriage return'],
  [{ apply: undefined }, 'apply is missing'],
  [{ apply: async () => {} }, 'must be synchronous'],
  [{ snapshot: (): number => 0, restore: () => 0 }, 'needs initial'],
  [{ initial: () => 0, snapshot: (): number => 0 }, 'both snapshot and restore'],
  [{ join: 'false' }, 'join must be a boolean'],
  [{ electionMs: 599 }, 'from 600 to 60000'],
  [{ electionMs: 60_001 }, 'from 600 to 60000'],
  [{ applyVersion: 0 }, 'applyVersion must be a whole number'],
  [{ applyVersion: '2' }, 'applyVersion must be a whole number'],
  [{ applyVersion: 1, validate: async (): Promise<void> => {} }, 'validate must be a synchronous function'],
  [{ validate: (): boolean => true }, 'validate needs applyVersion'],
  [{ tls: { ca: '', cert: '', key: '', postQuantum: 'require' } }, '"postQuantum" is not an option of tls'],
  [{ id: 1 }, 'id must be a string'],
  [{ log: { info: 0 } }, 'log must be a function'],
  [{ onApplied: true }, 'onApplied must be a function'],
  [{ tls: { ca: '', cert: Uint8Array.of(45) } }, 'tls.cert must be a PEM text'],
  [{ peers: { a: '127.0.0.1:1' } }, 'id is missing'],
  [{ id: 'a', peers: ['127.0.0.1:1'] }, 'must map IDs to addresses'],
  [{ id: 'a', peers: { b: '127.0.0.1:1' } }, 'peers lacks this node'],
  [{ id: 'a', peers: { a: '127.0.0.1:1', b: '127.0.0.1:1' } }, 'to both a and b'],
  [{ id: 'a', peers: { a: '127.0.0.1' } }, 'is not an address'],
  [{ id: 'a', peers: { a: '127.0.0.1:0' } }, 'a fixed host and port'],
  [{ id: 'a', peers: eight }, 'at most 7'],
  [{ id: 'a', peers: { a: 'a.example:1' } }, 'set tls'],
  [{ id: 'a', peers: { a: '127.0.0.1:1' }, listen: '0.0.0.0:1' }, 'set tls'],
  [{ listen: '0.0.0.0:1', insecure: true }, 'cannot dial'],
])('%j is refused: %s', (changes, text) => {
  expect(() => checkNodeOptions({ ...valid, ...changes } as never)).toThrow(text);
});

test('a node listens on its address in peers, and beyond loopback only on request', () => {
  expect(checkNodeOptions(valid)).toEqual({ id: 'node', listen: undefined });
  const exposed = { ...valid, id: 'a', peers: { a: 'a.example:1' }, insecure: true };
  expect(checkNodeOptions(exposed)).toEqual({ id: 'a', listen: 'a.example:1' });
});

test('only Node.js 26.15 or later is accepted', () => {
  for (const node of ['26.15.0', '27.0.0']) expect(() => checkRuntime({ node })).not.toThrow();
  expect(() => checkRuntime({ node: '26.9.0' })).toThrow('this is Node.js 26.9.0');
  expect(() => checkRuntime({ node: '24.21.0' })).toThrow('this is Node.js 24.21.0');
  expect(() => checkRuntime({ node: '26.15.0', bun: '1.3.0' })).toThrow('this is bun');
});
