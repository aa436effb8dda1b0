// Preloaded into a command. It lets the tests order signals without waiting for a fixed time.
import { url } from 'node:inspector';
import { registerHooks } from 'node:module';

// Pending signals are delivered together, so the answer follows the handlers of all that were sent earlier.
process.on('SIGWINCH', () => setImmediate(() => console.error(`inspector: ${url() ?? 'closed'}`)));

const early = process.env.SIGNALS_DURING_START?.split(',') ?? [];
delete process.env.SIGNALS_DURING_START;
if (early.length > 0) {
  registerHooks({
    load(file, context, next) {
      // The first module that `main.ts` loads after the signal policy, in the sources and in the bundle.
      if (/\/(program|command)[^/]*$/.test(file))
        for (const signal of early.splice(0)) process.kill(process.pid, signal);
      return next(file, context);
    },
  });
}
