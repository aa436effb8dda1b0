// The entry point of a read thread. There can be many, so it imports little.
import { closeSync, openSync, readSync } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import { tablePath } from '../disk/table-path.ts';
import { fieldsAt, ReadField, type ReadSlots, SLOTS } from './read-slots.ts';

const { directory, signal, untaken, unfinished, fields, data } = workerData as ReadSlots & {
  directory: string;
};

/**
 * Performs one read. The event loop verifies the checksum, which also detects a short read, or a descriptor that was
 * closed and reused.
 */
function read(at: number): void {
  const field = (which: number): number => fields[at + which] as number;
  const shared = field(ReadField.descriptor);
  const descriptor = shared >= 0 ? shared : openSync(tablePath(directory, field(ReadField.table)), 'r');
  try {
    const startMs = performance.now();
    readSync(descriptor, data, field(ReadField.dataAt), field(ReadField.bytes), field(ReadField.offset));
    fields[at + ReadField.ms] = performance.now() - startMs;
  } finally {
    if (shared < 0) closeSync(descriptor);
  }
}

/** Returns false if the slot has no read left. */
function serve(slot: number): boolean {
  const left = Atomics.load(untaken, slot);
  if (left === 0) return false;
  if (Atomics.compareExchange(untaken, slot, left, left - 1) !== left) return true;
  try {
    read(fieldsAt(slot, left - 1));
  } catch {
    // The lookup repeats the read, and handles its error.
  }
  if (Atomics.sub(unfinished, slot, 1) === 1) parentPort?.postMessage(slot);
  return true;
}

parentPort?.postMessage('ready');
for (;;) {
  const seen = Atomics.load(signal, 0);
  let isBusy = false;
  for (let slot = 0; slot < SLOTS; slot++) if (serve(slot)) isBusy = true;
  if (!isBusy) Atomics.wait(signal, 0, seen);
}
