import { shellWord } from '@flotilla/base';
import type { SuccessionEvent } from '@flotilla/client';
import type { DestinationOptions } from '../destination/destination-flags.ts';

/** What an archiver prints about a takeover by another cluster. */
export function successionText(
  event: SuccessionEvent,
  location: string,
  { encryptionKey, s3Addressing }: DestinationOptions,
): string {
  if (event.event === 'warning') return `warning: ${event.message}`;
  if (event.event === 'replaced')
    return `warning: demoted this cluster, because cluster ${event.successorClusterId} has taken over. Nothing was deleted. If that is a mistake, stop the other cluster and run \`flotilla standby demote --undo --force\``;
  const source = [
    location,
    ...(encryptionKey === undefined ? [] : ['--encryption-key', encryptionKey]),
    ...(s3Addressing === undefined ? [] : ['--s3-addressing', s3Addressing]),
  ];
  const dump = (id: string): string =>
    `flotilla dump --from-backup ${[...source, '--id', id].map(shellWord).join(' ')}`;
  const { id, takeoverPointId } = event;
  const [advice, other] =
    takeoverPointId === undefined
      ? ['run this in Bash with the endpoints of the new primary', 'flotilla dump']
      : ['run this in Bash', dump(takeoverPointId)];
  return `restore point ${id} has all writes of this cluster. To list the keys that differ, ${advice}:\n  diff <(${other}) <(${dump(id)})`;
}
