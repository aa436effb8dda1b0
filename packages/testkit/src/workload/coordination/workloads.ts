/** `plain` has only calls outside transactions. `coordination` mixes all the workloads that follow it. */
export const workloads = [
  'plain',
  'coordination',
  'bank',
  'append',
  'skew',
  'fencing',
  'locks',
  'watch',
  'backup',
] as const;
export type Workload = (typeof workloads)[number];
