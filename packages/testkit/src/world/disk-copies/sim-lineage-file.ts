import type { Timers } from '@flotilla/ports';
import type { MemoryLogStore } from '@flotilla/storage';
import type { LineageStorage } from '@flotilla/transport';
import type { Lineage } from '@flotilla/wire';

const STEP_MS = 3;

/** The lineage file of a simulated disk. A process that dies during a save leaves the old or the new content. */
export class SimLineageFile {
  content: Lineage | undefined;

  constructor(content?: Lineage) {
    this.content = content;
  }

  /** Opens the file for one process. `timers` are those of the process, and end with it. */
  open(log: MemoryLogStore, timers: Timers, isFull: () => boolean): LineageStorage {
    return {
      stored: this.content,
      sequence: () => log.durableCommits,
      save: (lineage, done) => {
        timers.set(STEP_MS, () => {
          const failure = isFull() ? new Error('injected: no space left on device') : undefined;
          if (failure === undefined) this.content = lineage;
          timers.set(STEP_MS, () => done(failure));
        });
      },
    };
  }
}
