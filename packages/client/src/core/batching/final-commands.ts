import { FrameKind, hasSession, Op } from '@flotilla/wire';
import type { Link } from '../connection/link.ts';
import { type Operation, WriteOperation } from '../operations/operation.ts';
import type { Session } from '../retry/session.ts';
import { encodeWrites, formatOfBatch } from './batch.ts';
import type { DispatchContext } from './dispatch-context.ts';

/** Even with the longest keys, this many commands fit in a batch. */
const BATCH_COMMANDS = 1024;

class FinalCommand extends WriteOperation {
  settled(): void {}
}

/**
 * The commands with which a closing client frees its places in lock queues, its intents and its sessions. They are sent
 * once, on open connections, and no reply is awaited. Whatever they fail to free expires or is evicted.
 */
export class FinalCommands {
  readonly #context: DispatchContext;
  readonly #byGroup = new Map<number, WriteOperation[]>();

  constructor(context: DispatchContext) {
    this.#context = context;
  }

  /** Keeps a copy of an operation that closing has cancelled, if it only frees something and may be repeated. */
  offer(operation: Operation): void {
    if (!(operation instanceof WriteOperation)) return;
    const { op, key, value, shard, depth } = operation;
    if (op === Op.leaveQueue || op === Op.resolve) this.#add({ op, key, value, shard, depth });
  }

  send(leaderLink: (gid: number) => Link | undefined): void {
    const { links, routes, ports } = this.#context;
    const nowMs = ports.clock.monoMs();
    const sessions = links.all().flatMap(({ session }) => session ?? []);
    // The newest session is the least likely to be older than a shard's cutoff.
    const [newest] = sessions.toSorted((one, other) => other.bornMs - one.bornMs);
    for (const [gid, commands] of this.#byGroup)
      this.#byGroup.set(
        gid,
        commands.filter((command) => !hasSession(command.op) || assignSequence(command, newest)),
      );
    for (const { id, shards } of sessions)
      for (const shard of shards)
        this.#add({ op: Op.closeSession, value: id, shard, depth: routes.depthOf(shard) });
    for (const [gid, commands] of this.#byGroup) {
      const link = leaderLink(gid);
      if (link === undefined) continue;
      while (commands.length > 0) {
        const list = commands.splice(0, BATCH_COMMANDS);
        const format = formatOfBatch(list, routes);
        link.notify(
          encodeWrites(list, newest, format, gid, link.nextRequest(), routes, 256, nowMs),
          FrameKind.write,
        );
      }
      // The process may exit before the end of the turn.
      link.flush();
    }
  }

  #add(fields: Partial<WriteOperation>): void {
    const { routes, ports, settings } = this.#context;
    const command = Object.assign(new FinalCommand(), fields);
    command.deadlineMs = ports.clock.monoMs() + settings.timeoutMs;
    if (hasSession(command.op)) routes.locate(command.key, ports.hasher, command);
    const gid = routes.gidFor(command);
    const commands = this.#byGroup.get(gid);
    if (commands === undefined) this.#byGroup.set(gid, [command]);
    else commands.push(command);
  }
}

/** Returns false if there is no sequence number for the command. */
function assignSequence(command: WriteOperation, session: Session | undefined): boolean {
  if (session === undefined || session.isFull) return false;
  command.session = session;
  command.seq = session.take();
  session.shards.add(command.shard);
  return true;
}
