import { checkTuning, hostTuning } from '@flotilla/host';
import { stateSizesOf } from '@flotilla/storage';
import { tierTuning } from '@flotilla/store';
import { describe, expect, test } from 'vitest';
import { loadConfig } from './config/load.ts';
import { hostTuningOf, tierBytesOf, tierTuningOf } from './tuning.ts';

function tuningOf(flags: Record<string, string>) {
  const { config } = loadConfig({
    flags: { id: 's1', data: 'd', ...flags },
    environment: {},
    file: undefined,
  });
  return { ...hostTuning, ...hostTuningOf(config) };
}

describe('election and lease timings', () => {
  test("default to the host's", () => {
    expect(tuningOf({})).toEqual(hostTuning);
  });

  test.each([
    { heartbeat: '10ms', electionTimeout: '600ms' },
    { heartbeat: '65ms', electionTimeout: '780ms', lease: 'on' },
    { heartbeat: '65ms', electionTimeout: '1s' },
    { heartbeat: '250ms', electionTimeout: '5s' },
    { heartbeat: '10s', electionTimeout: '2m' },
  ])('are consistent for %o', (flags) => {
    expect(() => checkTuning(tuningOf(flags as unknown as Record<string, string>))).not.toThrow();
  });

  test('keep the lease shorter than the vote promise of any store', () => {
    const promises = ['10ms', '50ms', '65ms'].map((heartbeat) => tuningOf({ heartbeat }).promiseMs);
    const slow = tuningOf({ heartbeat: '250ms', electionTimeout: '5s' });
    for (const heartbeat of ['10ms', '50ms', '65ms']) {
      expect(tuningOf({ heartbeat, lease: 'on' }).leaseMs * 1.11).toBeLessThanOrEqual(
        Math.min(...promises, slow.promiseMs),
      );
    }
  });
});

test("the default settings of tiering are the store's", () => {
  const { config } = loadConfig({ flags: { id: 's1', data: 'd' }, environment: {}, file: undefined });
  expect(tierTuning).toMatchObject(tierTuningOf({ ...config, memory: 2 ** 31 }));
});

test.each([512, 1_024, 65_536])('the buffers of tiering stay within their part of %i MiB', (mebibytes) => {
  const { config } = loadConfig({ flags: { id: 's1', data: 'd' }, environment: {}, file: undefined });
  const memory = mebibytes * 2 ** 20;
  const { cacheBytes, readBytes, objectBytes } = { ...tierTuning, ...tierTuningOf({ ...config, memory }) };
  expect(cacheBytes + 2 * readBytes + 3 * objectBytes).toBeLessThanOrEqual(tierBytesOf(stateSizesOf(memory)));
  expect(objectBytes).toBeGreaterThan(2 ** 20);
});
