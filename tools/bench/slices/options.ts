import { resolve } from 'node:path';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { positiveOption, refuse } from '../lib/program.ts';

/** The options of all programs that measure in slices. */

export const sliceOptions = {
  rounds: { fallback: '4', help: 'rounds, each with newly started clusters' },
  seconds: { fallback: '3', help: 'measured time per row, subject and round' },
  slices: { fallback: '6', help: 'slices that this time is divided into' },
  warmup: { fallback: '4', help: 'seconds of load before it; 4 times as long for ycsb row e' },
  leaders: {
    fallback: 'spread',
    help: "Flotilla's leaders: spread as after scale, or together on one store",
  },
  data: { fallback: '', help: 'directory that keeps the releases and the loaded data for later runs' },
  prepare: { fallback: false, help: 'only install the releases and load the data into --data' },
} as const;

type Values = Readonly<Record<Exclude<keyof typeof sliceOptions, 'prepare'>, string> & { prepare: boolean }>;

export interface SliceSettings {
  readonly rounds: number;
  readonly seconds: number;
  readonly slices: number;
  readonly warmupSeconds: number;
  readonly leaders: 'together' | 'spread';
  readonly data: string;
}

export function sliceSettingsOf(options: Values): SliceSettings {
  const { leaders, data, prepare } = options;
  const slices = Math.ceil(positiveOption(options, 'slices'));
  if (slices < 2) refuse('--slices: an interval needs at least 2');
  if (leaders !== 'together' && leaders !== 'spread') refuse('--leaders: choose together or spread');
  if (prepare && data === '') refuse('--prepare needs --data');
  return {
    rounds: Math.ceil(positiveOption(options, 'rounds')),
    seconds: positiveOption(options, 'seconds'),
    slices,
    warmupSeconds: positiveOption(options, 'warmup'),
    leaders,
    data: data === '' ? temporaryDirectory() : resolve(data),
  };
}

export function rowsOption(text: string, known: readonly string[]): string[] {
  const rows = text.split(',');
  const unknown = rows.find((row) => !known.includes(row));
  if (unknown !== undefined) refuse(`--rows: there is no row "${unknown}": choose from ${known.join(', ')}`);
  return rows;
}
