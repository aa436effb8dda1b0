// vitest evaluates this file again for each test file, but its imports only once for each worker.
import * as fc from 'fast-check';
import { vi } from 'vitest';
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
