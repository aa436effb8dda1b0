// A worker of node:cluster. It opens a node with the options in its argument, and reports the result.
import { type FlotillaError, openRaft } from '@flotilla/library';

const options: { dataDir: string; listen?: string } = JSON.parse(process.argv[2] as string);
const result: string = await openRaft({ ...options, apply: () => {} }).then(
  () => 'opened',
  (error: FlotillaError) => error.code,
);
process.send?.(result);
