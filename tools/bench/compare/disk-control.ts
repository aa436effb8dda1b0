import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { Running } from '../../../test/support/process/running.ts';
import { outputOf, requirePrograms } from '../lib/external.ts';

/** `cached` locks the state files in the page cache. `uncached` drops their pages every second, and `slow` also delays reads. */
export type DiskMode = 'cached' | 'uncached' | 'slow';

export const READ_DELAY_MS = 1;

/** Runs page-cache.c and read-delay.c. */
export class DiskControl {
  readonly #directory = temporaryDirectory();
  readonly #program = join(this.#directory, 'page-cache');
  readonly #library = join(this.#directory, 'read-delay.so');
  readonly #controlFile = join(this.#directory, 'control');

  static async build(): Promise<DiskControl> {
    requirePrograms(['gcc'], 'gcc and libc6-dev');
    const control = new DiskControl();
    const compile = (source: string, ...flags: string[]): Promise<string> =>
      outputOf('gcc', ['-O2', join(import.meta.dirname, source), ...flags]);
    await compile('page-cache.c', '-o', control.#program);
    await compile('read-delay.c', '-o', control.#library, '-shared', '-fPIC', '-ldl');
    writeFileSync(control.#controlFile, new Uint32Array(2));
    return control;
  }

  /** Stores need these variables for the mode `slow`. */
  get environment(): Record<string, string> {
    return { LD_PRELOAD: this.#library, READ_DELAY_FILE: this.#controlFile };
  }

  /** The total of all stores. */
  delayedReads(): number {
    return readFileSync(this.#controlFile).readUInt32LE(4);
  }

  /** Holds the state files below `directory` in this mode while `run` runs. */
  async during<T>(mode: DiskMode, directory: string, run: () => Promise<T>): Promise<T> {
    const holder = new Running([mode === 'cached' ? 'lock' : 'drop', directory], { file: this.#program });
    try {
      await holder.line(/^ready$/);
      if (mode === 'slow') this.#setDelay(READ_DELAY_MS);
      const result = await run();
      if (!holder.running) throw new Error(`page-cache ended during a measurement: ${holder.err.join('\n')}`);
      return result;
    } finally {
      this.#setDelay(0);
      await holder.stop();
    }
  }

  #setDelay(ms: number): void {
    writeFileSync(this.#controlFile, Uint32Array.of(1_000 * ms), { flag: 'r+' });
  }
}
