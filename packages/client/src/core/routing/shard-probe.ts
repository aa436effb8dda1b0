import { ReadKind } from '@flotilla/wire';
import type { ClientFailure } from '../failure.ts';
import { ReadOperation } from '../operations/operation.ts';
import type { ShardId } from './routes.ts';

/** Scans an empty range of a shard. The dispatcher learns its group, its leader and whether it has split, as for any read. */
export class ShardProbe extends ReadOperation {
  readonly #done: (failure: ClientFailure | undefined) => void;

  constructor({ shard, depth }: ShardId, done: (failure: ClientFailure | undefined) => void) {
    super();
    this.kind = ReadKind.scan;
    this.shard = shard;
    this.depth = depth;
    this.hasEnd = true;
    this.#done = done;
  }

  settled(): void {
    this.#done(this.failure);
  }
}
