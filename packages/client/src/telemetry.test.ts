import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { afterEach, expect, test } from 'vitest';
import { OPERATION_CHANNEL, type OperationMessage, traced } from './telemetry.ts';

const messages: OperationMessage[] = [];
const listen = (message: unknown): void => void messages.push(message as OperationMessage);

afterEach(() => {
  unsubscribe(OPERATION_CHANNEL, listen);
  messages.length = 0;
});

test('completed calls are published with their errors and returned unchanged', async () => {
  subscribe(OPERATION_CHANNEL, listen);
  const lost = new Error('lost the race');
  const call = Promise.resolve(1);
  expect(traced('get', call)).toBe(call);
  await call;
  await expect(traced('put', Promise.reject(lost))).rejects.toBe(lost);
  expect(messages).toEqual([
    { operation: 'get', durationMs: expect.any(Number), error: undefined },
    { operation: 'put', durationMs: expect.any(Number), error: lost },
  ]);
});

test('calls are not published without subscribers', async () => {
  await traced('get', Promise.resolve());
  subscribe(OPERATION_CHANNEL, listen);
  expect(messages).toEqual([]);
});
