import type { Replica } from '@flotilla/host';
import { machineOf } from '../context.ts';

/** How long applying one batch should take. */
const TARGET_MS = 50;
const FIRST_COMMANDS = 16;
/** Slow commands may follow fast ones without notice. For example, one that throws rebuilds an object in memory. */
const COMMANDS_MAX = { map: 128, memory: 16 } as const;

/** Sizes batches by the time that recent commands took, because the host yields only between entries. */
export class BatchSize {
  commands: number = FIRST_COMMANDS;
  #applyMs = 0;
  #index: number | undefined;

  observe(replica: Replica): void {
    const machine = machineOf(replica);
    const { history } = machine;
    const applied = history.lastIndex - (this.#index ?? history.lastIndex);
    if (applied > 0) {
      const fitting = Math.ceil((TARGET_MS * applied) / (replica.applyMs - this.#applyMs));
      this.commands = Math.min(fitting, COMMANDS_MAX[machine.record.kind]);
    }
    this.#index = history.lastIndex;
    this.#applyMs = replica.applyMs;
  }
}
