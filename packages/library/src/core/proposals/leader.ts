import { putU53 } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import type { NodeContext } from '../context.ts';
import { ENTRY_TIME_OFFSET, entryMessage } from '../formats.ts';

/** Entries without commands pass a full disk, so that members can be replaced. */
export function isAllowedOnFullDisk(data: Uint8Array): boolean {
  const { body } = entryMessage.decode(data);
  return body.kind !== 'commands' || body.commands.length === 0;
}

/**
 * Appends an entry, whose bytes it takes over. The proposer learns the outcome from its own apply, so only a refusal is
 * reported. Its reason is empty if this node does not lead.
 */
export function proposeEntry(
  { host, ports }: NodeContext,
  replica: Replica,
  data: Uint8Array,
  refused: (why: string) => void,
): void {
  host.propose(replica, {
    data,
    spares: () => isAllowedOnFullDisk(data),
    prepare: () => putU53(data, ENTRY_TIME_OFFSET, Math.max(0, Math.floor(ports.clock.wallMs()))),
    out: () => undefined,
    applied: () => {},
    lost: () => {},
    refused: (refusal) => refused(refusal.kind === 'overloaded' ? refusal.what : ''),
  });
}
