import { formatBytes, formatCount, plural } from '@flotilla/base';
import { alignedLines } from '../../framework/text/table.ts';
import type { Sizing, Step } from './sizing.ts';

function valueText({ value, unit }: Step): string {
  if (unit === 'bytes') return formatBytes(value);
  return unit === 'count' ? formatCount(value) : `${formatCount(value)}/s`;
}

export function sizingLines(sizing: Sizing): string[] {
  const { stores, groups, replicas, shards, memoryBytes, diskBytes, steps, warnings } = sizing;
  const rows = steps.map((step) => [step.name, valueText(step), `= ${step.arithmetic}`]);
  return [
    `${plural(stores, 'store')}, ${plural(groups, 'group')} of ${plural(replicas, 'replica')}, ${plural(shards, 'shard')}. ` +
      `Each store needs ${formatBytes(memoryBytes)} of memory and ${formatBytes(diskBytes)} of disk.`,
    '',
    ...alignedLines(['left', 'right', 'left'], rows),
    ...(warnings.length === 0 ? [] : ['', ...warnings.map((warning) => `warning: ${warning}`)]),
  ];
}
