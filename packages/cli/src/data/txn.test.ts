import type { AtomicRequest, Db } from '@flotilla/client';
import { afterEach, expect, test, vi } from 'vitest';
import { connector } from '../framework/connect.ts';
import { inputOf, runInProcess } from '../testing/run-in-process.ts';

afterEach(() => void vi.restoreAllMocks());

/** Returns the values of the checks and writes that were sent. */
async function txn(input: string) {
  const values: string[] = [];
  const atomic = async ({ checks = [], writes = [] }: AtomicRequest) => {
    for (const item of [...checks, ...writes])
      if ('value' in item) values.push(Buffer.from(item.value as Uint8Array).toString());
    return { repeated: false, increments: [] };
  };
  vi.spyOn(connector, 'open').mockResolvedValue({ atomic, close: async () => {} } as unknown as Db);
  return { ...(await runInProcess(['txn'], { stdin: inputOf([input]) })), values };
}

test('a value that is not a string is its JSON text, with every digit and in the written order', async () => {
  const { code, values } = await txn(`{
    "writes": [
      {"type": "delete", "key": "a"},
      {"type": "put", "key": "b", "value": {"n": 12345678901234567890, "1": [1.0, " ] "]}},
      {"type": "put", "key": "c", "value": "{ }"},
      {"type": "append", "key": "d", "value": false}
    ],
    "checks": [{"key": "b", "value": [ ]}]
  }`);
  expect([code, values]).toEqual([0, ['[]', '{"n":12345678901234567890,"1":[1.0," ] "]}', '{ }', 'false']]);
});

test('numbers may be written as text', async () => {
  const atomic = vi.fn();
  vi.spyOn(connector, 'open').mockResolvedValue({ atomic, close: async () => {} } as unknown as Db);
  const input =
    '{"checks":[{"key":"a","version":"7"}],"writes":[{"type":"put","key":"a","value":"","ttl":"5000"}]}';
  await runInProcess(['txn'], { stdin: inputOf([input]) });
  expect(atomic.mock.calls[0]?.[0]).toMatchObject({ checks: [{ version: 7 }], writes: [{ ttl: 5000 }] });
});

test('a request ID and results work as in the HTTP API', async () => {
  const atomic = vi.fn().mockResolvedValue({ repeated: true, increments: [] });
  atomic.mockResolvedValueOnce({ repeated: false, increments: [{ text: '7' }] });
  vi.spyOn(connector, 'open').mockResolvedValue({ atomic, close: async () => {} } as unknown as Db);
  const input =
    '{"requestId":"order/7","requestTtl":"2h","results":true,"writes":[{"type":"increment","key":"n"}]}';
  const run = async (...flags: string[]) =>
    (await runInProcess(['txn', ...flags], { stdin: inputOf([input]) })).out;
  expect(await run()).toBe('committed 1 write after 0 checks\n7\n');
  expect(await run()).toBe('nothing changed: this request ID was already applied\n');
  expect(JSON.parse(await run('--json'))).toMatchObject({ committed: true, repeated: true, increments: [] });
  expect(atomic.mock.calls[0]?.[1]).toEqual({
    applyOnce: true,
    requestId: 'order/7',
    requestTtl: 7_200_000,
    results: true,
  });
});

test.each([
  ['{"writes":[],"requestTtl":"2h"}', /"requestTtl" needs a "requestId"/],
  ['{"checks":[{"key":"b","value":"1"}],"checks":[]}', /"checks" appears twice/],
  ['{"writes":[{"type":"put","key":"a","key":"b","value":""}]}', /"key" appears twice/],
  ['{"writes":[],\n}', /line 1, column 13: not JSON: remove the comma/],
  ['{"writes":[{"type":"put","key":"a","value":null}]}', /writes\[0\]: "value" is null.*"delete"/],
  ['{"checks":[{"key":"a","value":null}]}', /checks\[0\]: "value" is null.*"version": 0/],
  ['{"writes":[{"type":"put","key":"a","value":1,"valueHex":"00"}]}', /either "value" or "valueHex"/],
])('%s names its cause and sends nothing', async (input, cause) => {
  expect(await txn(input)).toMatchObject({ code: 1, err: expect.stringMatching(cause), values: [] });
});
