import { removeDirectories } from '../../../test/support/process/resources.ts';
import { endAll } from '../../../test/support/process/running.ts';

async function cleanUp(): Promise<void> {
  await endAll();
  removeDirectories();
}

/** Runs a benchmark. Stops its servers and deletes their data afterwards, and also on an interrupt. */
export async function withCleanUp(run: () => Promise<void>): Promise<void> {
  const interrupted = new Promise<never>((_, reject) => {
    for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => reject(signal));
  });
  try {
    await Promise.race([run(), interrupted]);
  } catch (cause) {
    console.error(typeof cause === 'string' ? `interrupted by ${cause}` : cause);
    process.exitCode = 1;
  }
  await cleanUp();
  // The callers of an interrupted run would keep retrying.
  if (process.exitCode === 1) process.exit();
}
