// vitest setup: property tests use a fixed seed, unless FLOTILLA_SEED names another one.
import fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env.FLOTILLA_SEED ?? 1) });
