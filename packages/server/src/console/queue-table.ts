import {
  type QueueList,
  type QueueTable,
  queueListNotes,
  splitQueuePrefix,
} from '@flotilla/wire/internal/work-queues';

export function queueTable(list: QueueList): QueueTable {
  const rows = list.queues.map(({ prefix, ...figures }) => {
    if (prefix === undefined) return figures;
    const { namespace, name } = splitQueuePrefix(prefix);
    return { ...figures, namespace: namespace.toHex(), name: name.toHex() };
  });
  return { rows, notes: queueListNotes(list) };
}
