import { InvalidArgumentError } from '../errors.ts';
import { checkOptions, type OptionRules, typeName } from '../options/check.ts';
import { callOptions } from '../options/rules.ts';
import { type CallOptions, limitsOf } from '../promise-operations.ts';
import type { CollectionProgress, CollectionWorkOptions } from './types.ts';

const workRules: OptionRules<CollectionWorkOptions> = { options: { onProgress: 'value', ...callOptions } };

/** The options and the progress of a call that visits all partitions. */
export class Work {
  /** For each step. */
  readonly options: CallOptions;
  progress: CollectionProgress = { partitions: 0, records: 0 };
  readonly #onProgress: CollectionWorkOptions['onProgress'];

  constructor(call: string, options: CollectionWorkOptions) {
    checkOptions(call, options, workRules);
    const { onProgress } = options;
    if (onProgress !== undefined && typeof onProgress !== 'function')
      throw new InvalidArgumentError(`onProgress must be a function, not ${typeName(onProgress)}`);
    this.options = limitsOf(options);
    this.#onProgress = onProgress;
  }

  add(partitions: number, records: number): void {
    this.progress = {
      partitions: this.progress.partitions + partitions,
      records: this.progress.records + records,
    };
    this.#onProgress?.(this.progress);
  }
}
