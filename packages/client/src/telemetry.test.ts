import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { afterEach, expect, test } from 'vitest';
import { OPERATION_CHANNEL, type OperationMessage } from './telemetry.ts';
import { FacadeHarness } from './testing/facade-harness.ts';

const messages: OperationMessage[] = [];
const listen = (message: unknown): void => void messages.push(message as OperationMessage);

afterEach(() => {
  unsubscribe(OPERATION_CHANNEL, listen);
  messages.length = 0;
});

test('completed calls are published with their errors, and keep their results', async () => {
  const harness = new FacadeHarness();
  const db = (await harness.connect()).namespace('app/');
  subscribe(OPERATION_CHANNEL, listen);
  expect(await harness.run(db.getMany(new Set(['a', 'b'])))).toEqual([undefined, undefined]);
  const error = await harness.failureOf(db.put('a', '1', { ttl: -1 }));
  const common = { endpoint: 's1.test:1', durationMs: expect.any(Number) };
  expect(messages).toEqual([
    { ...common, operation: 'getMany', batchSize: 2, error: undefined },
    { ...common, operation: 'put', key: 'app/a', error },
  ]);
});

test('calls are not published without subscribers', async () => {
  const harness = new FacadeHarness();
  const call = (await harness.connect()).get('a');
  subscribe(OPERATION_CHANNEL, listen);
  await harness.run(call);
  expect(messages).toEqual([]);
});
