import { expect, onTestFinished, test } from 'vitest';
import { FacadeHarness } from '../testing/facade-harness.ts';

async function filled(valueBytes = 1) {
  const harness = new FacadeHarness();
  const db = await harness.connect();
  onTestFinished(() => db.close());
  for (const key of 'abc') await harness.run(db.put(key, key.repeat(valueBytes)));
  return { harness, db };
}

test('concurrent calls of next receive the records in order', async () => {
  const { harness, db } = await filled();
  const scan = db.scan();
  const first = scan.next();
  const late = first.then(() => scan.next());
  const steps = await harness.run(Promise.all([first, scan.next(), scan.next(), late]));
  expect(steps.map(({ value }) => value?.key)).toEqual(['a', 'b', 'c', undefined]);
});

test.each(['return', 'throw', 'dispose'] as const)(
  'no buffered record follows a call of %s',
  async (method) => {
    const { harness, db } = await filled();
    const scan = db.scan();
    await harness.run(scan.next());
    const ending = method === 'dispose' ? scan[Symbol.asyncDispose]() : scan[method](undefined);
    expect(await Promise.allSettled([ending, scan.next()])).toMatchObject([
      { status: method === 'throw' ? 'rejected' : 'fulfilled' },
      { value: { done: true } },
    ]);
  },
);

test('an abort rejects the next call, although records are buffered', async () => {
  const { harness, db } = await filled();
  const controller = new AbortController();
  const scan = db.scan({ signal: controller.signal });
  await harness.run(scan.next());
  controller.abort();
  await expect(scan.next()).rejects.toMatchObject({ code: 'FLOTILLA_ABORTED' });
});

test.each([64, 65, 512, 513])('modifying a record of %i bytes changes no other', async (bytes) => {
  const { harness, db } = await filled(bytes);
  const read = Array.fromAsync(db.scan(), (record) => {
    const text = record.key + record.text();
    record.keyBytes.fill(0xff);
    record.value.fill(0);
    return text;
  });
  expect(await harness.run(read)).toEqual([...'abc'].map((key) => key.repeat(bytes + 1)));
});

test.each([513, 4_096])('a value of %i bytes has its own buffer, which can be transferred', async (bytes) => {
  const { harness, db } = await filled(bytes);
  const read = Array.fromAsync(db.scan(), ({ value }) => {
    const buffer = value.buffer as ArrayBuffer;
    return Buffer.from(structuredClone(buffer, { transfer: [buffer] })).toString();
  });
  expect(await harness.run(read)).toEqual([...'abc'].map((key) => key.repeat(bytes)));
});
