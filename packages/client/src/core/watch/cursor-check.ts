import type { TimerId } from '@flotilla/ports';
import { limits, Status, type WatchFilter, type WatchPosition } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { halvesOfFilter } from './feed-commands.ts';
import { PollRequest } from './poll-request.ts';

/**
 * Returns the lowest position that the cursors have in each of today's shards. Undefined if one of them has a shard that the
 * client does not know.
 */
export function lowestPositions(
  core: ClientCore,
  filter: WatchFilter,
  cursors: readonly (readonly WatchPosition[])[],
): WatchPosition[] | undefined {
  const { routes } = core;
  const lowest = new Map<number, WatchPosition>();
  const add = (position: WatchPosition): void => {
    const { shard, depth, revision } = position;
    const id = depth * limits.shardCountMax + shard;
    const known = lowest.get(id);
    if (known !== undefined && known.revision <= revision) return;
    lowest.set(id, position);
    if (routes.map.has(position) && routes.hasSplit(position))
      for (const half of halvesOfFilter(core, filter, position)) add({ ...half, revision });
  };
  for (const positions of cursors) for (const position of positions) add(position);
  const all = [...lowest.values()];
  return all.every((each) => routes.map.has(each)) ? all.filter((each) => !routes.hasSplit(each)) : undefined;
}

/**
 * Asks whether the shards have all changes after some positions, and whether the caller may read them. It takes one linearizable
 * read per group: a poll that neither waits nor fetches events. It does not retry, so a failure proves nothing.
 */
export class CursorCheck {
  readonly #core: ClientCore;
  readonly #done: (isValid: boolean) => void;
  readonly #polls: PollRequest[] = [];
  #timer: TimerId | undefined;
  #isDone = false;

  constructor(core: ClientCore, done: (isValid: boolean) => void) {
    this.#core = core;
    this.#done = done;
  }

  start(filter: WatchFilter, all: readonly WatchPosition[], timeoutMs: number): void {
    const { ports, routes } = this.#core;
    const byGroup = Map.groupBy(all, ({ shard }) => routes.owner[shard] as number);
    let left = byGroup.size;
    this.#timer = ports.timers.set(timeoutMs, () => this.#end(false));
    for (const [gid, own] of byGroup) {
      const link = this.#core.leaderLink(gid);
      if (link === undefined) this.#end(false);
      if (link === undefined || this.#isDone) return;
      const positions = own.map(({ shard, depth, revision }) => {
        return { shard, epoch: routes.epoch[shard] as number, depth, revision };
      });
      const poll = { gid, mayWait: false, bytesMax: 0, filter, positions };
      this.#polls.push(
        new PollRequest(ports, link, poll, (response) => {
          const isValid = response?.results.every((result) => result?.status === Status.events) === true;
          if (!isValid || --left === 0) this.#end(isValid);
        }),
      );
    }
  }

  giveUp(): void {
    this.#end(false);
  }

  #end(isValid: boolean): void {
    if (this.#isDone) return;
    this.#isDone = true;
    if (this.#timer !== undefined) this.#core.ports.timers.clear(this.#timer);
    for (const poll of this.#polls) poll.cancel();
    this.#done(isValid);
  }
}
