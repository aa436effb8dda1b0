import { type GroupName, type StoreId, sameGroup, Writer } from '@flotilla/base';
import { DataGroup, recoveryEntry } from '@flotilla/kv';
import { Lane } from '@flotilla/ports';
import {
  decodeRecoveryRequest,
  encodeRecoveryReply,
  FrameKind,
  type RecoveryCommand,
  type RecoveryReply,
  stampEntry,
} from '@flotilla/wire';
import type { StoreContext } from '../node/context.ts';

/** Maximum number of unsettled proposals. */
const OPEN_MAX = 1_024;

/** Proposes recovery commands to a local group on behalf of any store's driver. */
export class RecoveryHandler {
  open = 0;
  readonly #context: StoreContext;

  constructor(context: StoreContext) {
    this.#context = context;
  }

  onFrame(from: StoreId, body: Uint8Array): void {
    const { id, group, commands } = decodeRecoveryRequest(body);
    this.handle(group, commands, (reply) => {
      this.#context.links.send(
        from,
        Lane.consensus,
        FrameKind.recoveryReply,
        encodeRecoveryReply(id, reply),
        'normal',
      );
    });
  }

  handle(
    group: GroupName,
    commands: readonly RecoveryCommand[],
    respond: (reply: RecoveryReply) => void,
  ): void {
    const { host, stampFor } = this.#context;
    const replica = host.replica(group.gid);
    const isHere = replica !== undefined && sameGroup(replica.group, group) && replica.broken === undefined;
    if (!isHere || !(replica.machine instanceof DataGroup) || !replica.isLeader || this.open >= OPEN_MAX) {
      respond({ leader: (isHere ? replica.leaderStore() : undefined) ?? '' });
      return;
    }
    this.open++;
    const data = recoveryEntry(commands);
    const out = new Writer(16 * commands.length);
    const end = (reply: RecoveryReply): void => {
      this.open--;
      respond(reply);
    };
    host.propose(replica, {
      data,
      // The commands release locks, so a full disk must not block them.
      spares: () => true,
      prepare: () => stampEntry(data, stampFor(replica)),
      out: () => out,
      applied: () => end({ results: out.take() }),
      refused: () => end({ leader: '' }),
      lost: () => end({ leader: '' }),
    });
  }
}
