import type { Db } from '@flotilla/client';
import { replicationLines, stepText } from '../text.ts';

/** One call of `admin.scale` in the background. */
export class ScaleRun {
  readonly target: number;
  /** Undefined until the first plan has been accepted. */
  progress: string | undefined;
  readonly #stop = new AbortController();
  readonly #ended: Promise<void>;
  #isDone = false;
  #failure: Error | undefined;

  constructor(
    { admin }: Db,
    stores: readonly string[],
    without: readonly string[],
    log: (text: string) => void,
    checkTarget: () => void,
  ) {
    this.target = stores.length;
    const result = admin.scale({
      stores,
      // A store that has only read replicas is emptied only if it is named.
      without,
      signal: this.#stop.signal,
      onStep: (step) => log(stepText(step)),
      onProgress: ({ copies, obstacle }) => {
        // This precedes each round of steps, and an exception ends the run.
        checkTarget();
        this.progress =
          obstacle === undefined
            ? `scaling to ${this.target} stores: ${copies} left to copy`
            : `waiting: ${obstacle}`;
      },
    });
    this.#ended = result.then(
      (done) => {
        this.#isDone = true;
        for (const line of replicationLines(done, 'gave')) log(line);
        for (const note of done.notes) log(`note: ${note}`);
      },
      (error: Error) => {
        this.#failure = error;
      },
    );
  }

  /** Throws the error of a run that failed. */
  isDone(): boolean {
    if (this.#failure !== undefined) throw this.#failure;
    return this.#isDone;
  }

  /** Resolves when no further step can start. Accepted steps continue. */
  stop(): Promise<void> {
    this.#stop.abort();
    return this.#ended;
  }
}
