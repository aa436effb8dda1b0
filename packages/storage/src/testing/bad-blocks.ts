import fs, { statSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { BLOCK_BYTES } from '../wal/frame.ts';

const { readFileSync, readSync, writeSync } = fs;
/** An open file keeps its inode number from being reused. */
const held: number[] = [];

export function repairDisk(): void {
  Object.assign(fs, { readFileSync, readSync, writeSync });
  for (const fd of held.splice(0)) fs.closeSync(fd);
  syncBuiltinESMExports();
}

/** Reads of these blocks fail with `EIO` until `writeSync` overwrites them or the file is replaced. One file at a time. */
export function breakFileBlocks(path: string, ...blocks: number[]): void {
  const { ino } = statSync(path);
  held.push(fs.openSync(path, 'r'));
  const bad = new Set(blocks);
  const within = (stats: fs.Stats, at: number, bytes: number): number[] =>
    [...bad].filter(
      (block) => stats.ino === ino && block * BLOCK_BYTES < at + bytes && (block + 1) * BLOCK_BYTES > at,
    );
  const check = (hit: number[]): void => {
    if (hit.length > 0)
      throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO', syscall: 'read' });
  };
  type Call = [fd: number, buffer: Uint8Array, offset: number, bytes: number, at: number];
  fs.readFileSync = ((file: string, options?: undefined) => {
    check(within(statSync(file), 0, Number.POSITIVE_INFINITY));
    return readFileSync(file, options);
  }) as typeof readFileSync;
  fs.readSync = ((...call: Call) => {
    const [fd, buffer, offset, bytes, at] = call;
    const hit = within(fs.fstatSync(fd), at, bytes);
    // Like the kernel, it first returns the bytes before a bad block.
    const readable = Math.min(...hit) * BLOCK_BYTES - at;
    if (hit.length > 0 && readable > 0) return readSync(fd, buffer, offset, readable, at);
    check(hit);
    return readSync(...call);
  }) as typeof readSync;
  fs.writeSync = ((...call: Call) => {
    for (const block of within(fs.fstatSync(call[0]), call[4], call[3])) bad.delete(block);
    return writeSync(...call);
  }) as typeof writeSync;
  syncBuiltinESMExports();
}
