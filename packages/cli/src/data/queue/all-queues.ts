import { compareBytes, formatCount, formatDuration, utf8Encode } from '@flotilla/base';
import type { ListedQueue } from '@flotilla/client';
import { queueListNotes, splitQueuePrefix } from '@flotilla/wire/internal/work-queues';
import type { Context } from '../../framework/command-spec.ts';
import { jsonField, printable, printableJson } from '../../framework/text/bytes.ts';
import { tableLines } from '../../framework/text/table.ts';

/** `queue stats` without a name. */

const COLUMNS = [
  { title: 'Queue' },
  { title: 'Namespace' },
  ...['Due', 'Oldest due', 'Running', 'Delayed', 'Failed'].map((title) => ({
    title,
    align: 'right' as const,
  })),
];

export function queueLines(queues: readonly ListedQueue[]): string[] {
  const rows = queues.map(({ prefix, due, delayed, running, failed, countMax, oldestDueMs }) => {
    const parts = prefix && splitQueuePrefix(prefix);
    // No name has braces.
    const names = parts ? [printable(parts.name), printable(parts.namespace)] : ['{hidden}', ''];
    const text = (count: number): string => formatCount(count) + (count >= countMax ? '+' : '');
    return [
      ...names,
      text(due),
      due === 0 ? '' : formatDuration(oldestDueMs),
      ...[running, delayed, failed].map(text),
    ];
  });
  return tableLines(COLUMNS, rows);
}

function jsonOf({ prefix, ...figures }: ListedQueue): object {
  const parts = prefix && splitQueuePrefix(prefix);
  return {
    ...(parts && { ...jsonField('name', parts.name), ...jsonField('namespace', parts.namespace) }),
    ...figures,
  };
}

function isCapped({ due, delayed, running, failed, countMax }: ListedQueue): boolean {
  return Math.max(due, delayed, running, failed) >= countMax;
}

/** A user who sees only hidden names would be denied `queue stats NAME`. */
export function suggestsExactCounts(
  all: readonly Pick<ListedQueue, 'prefix'>[],
  isInexact: boolean,
): boolean {
  return isInexact && (all.length === 0 || all.some(({ prefix }) => prefix !== undefined));
}

export async function printAllQueues(context: Context, namespace: string | undefined): Promise<void> {
  const { output } = context;
  const list = await (await context.database()).admin.queues();
  const isWanted = ({ prefix }: ListedQueue): boolean =>
    namespace === undefined ||
    (prefix !== undefined && compareBytes(splitQueuePrefix(prefix).namespace, utf8Encode(namespace)) === 0);
  const queues = list.queues.filter(isWanted);
  if (output.json) for (const queue of queues) await output.line(printableJson(jsonOf(queue)));
  else if (queues.length > 0) await output.line(queueLines(queues).join('\n'));
  await output.flush();
  const where = namespace === undefined ? '' : ` in the namespace ${printableJson(namespace)}`;
  const isIncomplete = list.unreadShards > 0 || list.partlySearchedShards > 0 || list.isTruncated;
  if (queues.length === 0 && !output.json)
    output.note(
      isIncomplete
        ? `The list is incomplete, so there may be queues${where}.`
        : `No queues that you may read were found${where}.`,
    );
  const notes = queueListNotes(list);
  for (const note of notes) output.note(note);
  if (!output.json && suggestsExactCounts(list.queues, notes.length > 0 || queues.some(isCapped)))
    output.note(
      'For the exact counts of a queue whose records you may read, run: flotilla queue stats NAME --namespace PREFIX',
    );
}
