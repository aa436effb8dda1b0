import { outputOf } from '../lib/external.ts';
import type { Load, Timing } from '../lib/load.ts';
import type { Found } from './report.ts';

/** The limit of the disk: direct random reads from a file as large as the values of a load, with one thread per caller. */

const BLOCK_BYTES = 4_096;

interface Reads {
  readonly iops: number;
  readonly clat_ns: { readonly max: number; readonly percentile: Record<'50.000000' | '99.000000', number> };
}

function fio(directory: string, { keys, valueBytes }: Load, flags: readonly string[]): Promise<string> {
  const file = [`--directory=${directory}`, '--filename=blocks', `--size=${keys * valueBytes}`];
  return outputOf('fio', ['--name=disk', '--output-format=json', ...file, ...flags]);
}

export async function writeFioFile(directory: string, load: Load): Promise<void> {
  await fio(directory, load, ['--rw=write', '--refill_buffers', '--end_fsync=1']);
}

export async function measureFio(directory: string, load: Load, { seconds }: Timing): Promise<Found> {
  const output = await fio(directory, load, [
    '--rw=randread',
    '--randrepeat=0',
    '--direct=1',
    `--bs=${BLOCK_BYTES}`,
    '--thread',
    `--numjobs=${load.callers}`,
    '--group_reporting',
    '--time_based',
    `--runtime=${Math.ceil(1_000 * seconds)}ms`,
  ]);
  const { iops, clat_ns: latency }: Reads = JSON.parse(output).jobs[0].read;
  return {
    opsPerSecond: iops,
    p50Ms: latency.percentile['50.000000'] / 1e6,
    p99Ms: latency.percentile['99.000000'] / 1e6,
    maxMs: latency.max / 1e6,
    diskBytesPerOp: BLOCK_BYTES,
  };
}
