import { VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { DirectoryMonitor } from './directory-monitor.ts';

function setUp() {
  const timers = new VirtualTime();
  const logged: Record<string, unknown>[] = [];
  const fatal: string[] = [];
  const health = {
    fileFault: (): string | undefined => undefined,
    checkError: (): Error | undefined => undefined,
    addressSpaceWarning: (): string | undefined => undefined,
    identityWarning: (): Promise<string | undefined> => Promise.resolve(undefined),
  };
  const monitor = new DirectoryMonitor({
    storeId: 's1',
    health,
    timers,
    log: { log: (level, event, fields) => void logged.push({ level, event, ...fields }) },
    onFatal: (reason) => fatal.push(reason),
  });
  const check = async (): Promise<void> => {
    timers.advance(500);
    await new Promise(setImmediate);
  };
  return { health, monitor, logged, fatal, check };
}

const error = new Error('EMFILE: too many open files');

test.each([
  ['the file check', { checkError: () => error }],
  ['the identity check', { identityWarning: () => Promise.reject(error) }],
  [
    'the address space check',
    {
      addressSpaceWarning: () => {
        throw error;
      },
    },
  ],
])('an error in %s is logged once with its stack, and is a warning until it ends', async (_, failing) => {
  const { health, monitor, logged, fatal, check } = setUp();
  const working = { ...health };
  Object.assign(health, failing);
  await check();
  await check();
  expect(logged).toEqual([
    { level: 'warn', event: 'data-directory-check-failed', error, stack: error.stack },
  ]);
  expect(monitor.conditions()).toMatchObject([
    { severity: 'warning', what: 'store s1 cannot check its data directory', evidence: error.message },
  ]);
  Object.assign(health, working);
  await check();
  expect(monitor.conditions()).toEqual([]);
  expect(fatal).toEqual([]);
});

test('a changed file stops the store', async () => {
  const { health, fatal, check } = setUp();
  health.fileFault = () => 'state/data.mdb was deleted';
  await check();
  await check();
  expect(fatal).toEqual(['state/data.mdb was deleted']);
});
