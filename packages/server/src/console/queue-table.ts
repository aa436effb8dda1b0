import { shell } from '@flotilla/base';
import {
  type QueueList,
  type QueueTable,
  queueListNotes,
  splitQueuePrefix,
} from '@flotilla/wire/internal/work-queues';

/** Returns undefined for a name that cannot be copied as text. */
function failedJobsCommand(...parts: [namespace: Uint8Array, name: Uint8Array]): string | undefined {
  const [namespace = '', name = ''] = parts.map((bytes) => Buffer.from(bytes).toString());
  if (/[\p{C}\ufffd]/u.test(namespace + name)) return undefined;
  const option = namespace === '' ? '' : shell`--namespace=${namespace} `;
  return `flotilla queue list --state failed ${option}${name.startsWith('-') ? '-- ' : ''}${shell`${name}`}`;
}

export function queueTable(list: QueueList): QueueTable {
  const rows = list.queues.map(({ prefix, ...figures }) => {
    if (prefix === undefined) return figures;
    const { namespace, name } = splitQueuePrefix(prefix);
    const command = figures.failed > 0 ? failedJobsCommand(namespace, name) : undefined;
    return { ...figures, namespace: namespace.toHex(), name: name.toHex(), command };
  });
  return { rows, notes: queueListNotes(list) };
}
