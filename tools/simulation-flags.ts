/** Settings of V8 and the allocator for processes that run on virtual time. The product runs with the defaults. */

export const simulationFlags: readonly string[] = [
  // Much of the code runs only a few times in each test, and again in the next.
  '--always-sparkplug',
  '--no-lazy-feedback-allocation',
  '--no-flush-bytecode',
  // At the default threshold, optimization costs a short run more than it saves.
  '--invocation-count-for-turbofan=50000',
  // Optimized code should not depend on the objects of one cluster, which the next test replaces.
  '--no-maglev-function-context-specialization',
  '--no-allocation-site-pretenuring',
  // Other tests occupy the other cores.
  '--single-threaded-gc',
  // Pauses do not matter on virtual time.
  '--no-incremental-marking',
  // Otherwise V8 runs a full collection after every 64 MiB of buffers.
  '--external-memory-accounted-in-global-limit',
  '--min-semi-space-size=64',
  '--initial-old-space-size=768',
];

export const simulationEnvironment: Readonly<Record<string, string>> = {
  // Simulated stores free millions of small buffers. With glibc's defaults, that takes up to a fifth of the time.
  GLIBC_TUNABLES: ['mxfast=0', 'tcache_count=65535', 'hugetlb=1', `top_pad=${16 * 2 ** 20}`]
    .map((setting) => `glibc.malloc.${setting}`)
    .join(':'),
};
