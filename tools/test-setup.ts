// vitest evaluates this file again for each test file, but its imports only once for each worker.
import fc from 'fast-check';
import { vi } from 'vitest';
import './compare-bytes.ts';

// Property tests use a fixed seed, unless FLOTILLA_SEED names another one.
fc.configureGlobal({ seed: Number(process.env.FLOTILLA_SEED ?? 1) });

// The previous file of this worker may have left spies and fake timers.
vi.restoreAllMocks();
vi.useRealTimers();
