// Runs each command line of its standard input in this process, and prints the results as JSON lines.
import { json } from 'node:stream/consumers';
import { runInProcess } from '../../../packages/cli/src/testing/run-in-process.ts';

// Every `store` that fails to start leaves its handlers behind.
process.setMaxListeners(0);
for (const args of (await json(process.stdin)) as string[][]) {
  const { code, out, err } = await runInProcess(args);
  await new Promise((resolve) => process.stdout.write(`${JSON.stringify({ code, out, err })}\n`, resolve));
}
process.exit(0);
