import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

let gc: NodeJS.GCFunction | undefined;

/** Runs one full collection, which pauses the process. */
export function collectGarbage(): void {
  if (gc === undefined) {
    setFlagsFromString('--expose-gc');
    gc = runInNewContext('gc') as NodeJS.GCFunction;
    setFlagsFromString('--no-expose-gc');
  }
  // The flavor `last-resort` frees more, but repeats the collection. On a busy machine, that pause costs a store its leaderships.
  gc({ type: 'major' });
}
