import { EMPTY_BYTES } from '@flotilla/base';
import { FilterKind } from '@flotilla/wire';
import type { Link } from '../connection/link.ts';
import type { ClientPorts } from '../options.ts';
import { PollRequest } from './poll-request.ts';

const HEARTBEAT = {
  mayWait: true,
  isStanding: true,
  bytesMax: 0,
  filter: { kind: FilterKind.prefix, key: EMPTY_BYTES },
  positions: [],
} as const;

/** The callbacks of standing polls. Each is called with a time before which its poll had nothing to report. */
type StandingPolls = Map<PollRequest, (confirmedAtMs: number) => void>;

/**
 * Keeps one heartbeat open for the standing polls of each group and store. It confirms them all at once, so an idle watch
 * sends nothing. If it fails, they all fail, which makes their pollers look for the leader.
 */
export class Heartbeats {
  readonly #byLink = new Map<Link, Map<number, StandingPolls>>();

  /** Returns a function that removes the poll again. */
  add(
    ports: ClientPorts,
    link: Link,
    gid: number,
    poll: PollRequest,
    confirm: (atMs: number) => void,
  ): () => void {
    const byGroup = this.#byLink.get(link) ?? new Map<number, StandingPolls>();
    const polls: StandingPolls = byGroup.get(gid) ?? new Map();
    polls.set(poll, confirm);
    if (!byGroup.has(gid)) {
      this.#byLink.set(link, byGroup.set(gid, polls));
      this.#send(ports, link, gid, polls);
    }
    return () => polls.delete(poll);
  }

  #send(ports: ClientPorts, link: Link, gid: number, polls: StandingPolls): void {
    new PollRequest(ports, link, { ...HEARTBEAT, gid }, (response) => {
      if (response?.confirmation === undefined || polls.size === 0 || !link.isOpen) {
        const byGroup = this.#byLink.get(link);
        byGroup?.delete(gid);
        if (byGroup?.size === 0) this.#byLink.delete(link);
        for (const poll of [...polls.keys()]) poll.fail();
        return;
      }
      this.#send(ports, link, gid, polls);
      const { lastRequest } = response.confirmation;
      const excepted = new Set(response.confirmation.excepted);
      for (const [{ request }, confirm] of [...polls]) {
        // Request numbers wrap around.
        const wasReceived = ((lastRequest - request) | 0) >= 0;
        if (wasReceived && !excepted.has(request)) confirm(response.confirmedAtMs);
      }
    });
  }
}
