import { Reader } from '@flotilla/base';
import { BatchStatus, Status } from '@flotilla/wire';
import { expect, test } from 'vitest';
import type { Link } from '../connection/link.ts';
import type { Operation } from '../operations/operation.ts';
import type { Lane } from '../routing/group.ts';
import { Batch, type BatchOwner } from './batch.ts';

test('a completed batch releases its operations for garbage collection', () => {
  const answered: Operation[] = [];
  const owner: BatchOwner = {
    onResult: (_batch, operation) => answered.push(operation),
    onResults: () => {},
    onRefusal: () => {},
    onLost: () => {},
  };
  const batch = new Batch(owner, { batchesInFlight: 0 } as Lane, {} as Link, [{} as Operation], 0, 0);
  batch.onReply({
    request: 1,
    status: BatchStatus.results,
    results: new Reader(Uint8Array.of(Status.absent)),
  });
  expect(answered).toHaveLength(1);
  expect(batch.list).toEqual([]);
});
