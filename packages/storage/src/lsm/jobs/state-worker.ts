// The entry point of the worker thread. An exception ends it, and is rethrown in the main thread.
import { parentPort, workerData } from 'node:worker_threads';
import { DirectoryFiles } from '../disk/directory-files.ts';
import { lz4 } from '../table/block.ts';
import { type Job, runJob } from './jobs.ts';

// A failure to load the library must be a failure to start, which the store survives.
lz4();
const files = new DirectoryFiles(workerData as string);
parentPort?.on('message', (job: Job) => {
  const result = runJob(files, job);
  // Frees the buffer now. This thread allocates so little that it rarely collects garbage.
  if (job.kind === 'write') job.entries.buffer.transfer(0);
  parentPort?.postMessage(result);
});
