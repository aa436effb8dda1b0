// vitest evaluates this file again for each test file, but its imports only once for each worker.
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { afterAll, vi } from 'vitest';
import './compare-bytes.ts';
import { firstSeed } from '../test/support/seeds.ts';

// Property tests use a fixed seed, unless FLOTILLA_SEED names another one.
fc.configureGlobal({ seed: firstSeed });

// A test that has no S3 server must reach neither AWS nor the instance metadata service. Child processes inherit this.
Object.assign(process.env, {
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_ENDPOINT_URL: 'http://127.0.0.1:1',
  AWS_ACCESS_KEY_ID: 'test-access-key',
  AWS_SECRET_ACCESS_KEY: 'test-secret-key',
});
delete process.env.AWS_ENDPOINT_URL_S3;

// The previous file of this worker may have left spies and fake timers.
vi.restoreAllMocks();
vi.useRealTimers();

/** The user and system time of this worker and of its ended children, which Linux counts in hundredths of a second. */
function processorSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ');
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

if (process.platform === 'linux') {
  const start = processorSeconds();
  // biome-ignore lint/correctness/noEmptyPattern: vitest requires a pattern, in which it finds the names of fixtures.
  afterAll(({}, file) => {
    file.meta.processorSeconds = processorSeconds() - start;
  });
}
