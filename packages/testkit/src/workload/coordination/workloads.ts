/** `plain` has only calls outside transactions. `coordination` mixes all the workloads that follow it, except `snapshot`. */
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
  'snapshot',
] as const;
export type Workload = (typeof workloads)[number];
