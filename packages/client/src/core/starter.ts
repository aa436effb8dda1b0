import type { TimerId } from '@flotilla/ports';
import { type ClientFailure, type FailureCode, failure } from './failure.ts';
import type { Link } from './link.ts';
import type { Links } from './links.ts';
import { type ClientPorts, tuning } from './options.ts';

const ADVICE = 'check that the cluster is running and that the endpoints are correct';
const WHO = 'give this client a token or a certificate that the cluster accepts';

/** Refusals that a retry cannot fix. */
const verdicts: Readonly<Record<string, { readonly code: FailureCode; readonly advice: string }>> = {
  'wrong-cluster': { code: 'cluster-mismatch', advice: ADVICE },
  'wrong-protocol': { code: 'protocol', advice: ADVICE },
  unauthenticated: { code: 'refused', advice: WHO },
  forbidden: { code: 'refused', advice: WHO },
};

/**
 * Establishes the first connection. Dials the endpoints in random order, moving on as soon as one fails or is
 * slow. Succeeds on the first welcome. Fails, with each endpoint's reason, when all have failed or on
 * timeout.
 *
 * A single endpoint may be a load balancer that can pick a dead store, so it is dialled several times. There
 * is no backoff: it would not improve the odds, and would delay the error when the cluster is down.
 */
export class Starter {
  readonly #ports: ClientPorts;
  readonly #links: Links;
  readonly #rest: Link[];
  #repeatsLeft: number;
  readonly #tried: { readonly link: Link; readonly address: string }[] = [];
  readonly #done: (failure: ClientFailure | undefined) => void;
  readonly #timeoutMs: number;
  #isDone = false;
  #next: TimerId | undefined;
  readonly #timeout: TimerId;

  constructor(
    ports: ClientPorts,
    links: Links,
    timeoutMs: number,
    done: (failure: ClientFailure | undefined) => void,
  ) {
    this.#ports = ports;
    this.#done = done;
    this.#timeoutMs = timeoutMs;
    this.#links = links;
    this.#rest = links.all();
    this.#repeatsLeft = this.#rest.length === 1 ? tuning.loneDials - 1 : 0;
    for (let at = this.#rest.length - 1; at > 0; at--) {
      const other = ports.random.below(at + 1);
      const link = this.#rest[at] as Link;
      this.#rest[at] = this.#rest[other] as Link;
      this.#rest[other] = link;
    }
    this.#timeout = ports.timers.set(timeoutMs, () => this.#finish(this.#failure()));
  }

  begin(): void {
    this.#dialNext();
  }

  onUp(): void {
    this.#finish(undefined);
  }

  onDown(): void {
    if (this.#isDone) return;
    const isWaiting = this.#tried.some(({ link }) => link.isDialling);
    if (this.#verdict() !== undefined) this.#repeatsLeft = 0;
    if (this.#rest.length > 0 || this.#repeatsLeft > 0) this.#dialNext();
    else if (!isWaiting) this.#finish(this.#failure());
  }

  stop(): void {
    this.#isDone = true;
    this.#ports.timers.clear(this.#timeout);
    if (this.#next !== undefined) this.#ports.timers.clear(this.#next);
  }

  #dialNext(): void {
    if (this.#next !== undefined) this.#ports.timers.clear(this.#next);
    this.#next = undefined;
    const link = this.#rest.shift() ?? this.#repeat();
    if (link === undefined || this.#isDone) return;
    this.#tried.push({ link, address: link.addresses[0] as string });
    link.readiness(this.#ports.clock.monoMs());
    if (this.#rest.length > 0) this.#next = this.#ports.timers.set(tuning.skip, () => this.#dialNext());
    else if (this.#repeatsLeft > 0)
      this.#next = this.#ports.timers.set(tuning.loneSkip, () => this.#dialNext());
  }

  /** Uses a separate link, so that a slow attempt continues in parallel. */
  #repeat(): Link | undefined {
    const [first] = this.#tried;
    if (first === undefined || this.#repeatsLeft === 0) return undefined;
    this.#repeatsLeft--;
    return this.#links.double(first.address);
  }

  #verdict(): string | undefined {
    const refusals = this.#tried.map(({ link }) => link.lastEnd?.refusal ?? '');
    return refusals.find((refusal) => Object.hasOwn(verdicts, refusal));
  }

  #failure(): ClientFailure {
    const all = this.#tried.map(({ link, address }) => {
      return `${address}: ${link.lastEnd?.reason ?? `no response within ${this.#timeoutMs} ms`}`;
    });
    const reasons = [...new Set(all)];
    const decisive = this.#verdict() ?? '';
    const { code, advice } = verdicts[decisive] ?? { code: 'unavailable', advice: ADVICE };
    return failure(code, `no store could be used (${reasons.join('; ')}): ${advice}`, 'not-applied', {
      reasons,
      ...(decisive === '' ? {} : { reason: decisive }),
    });
  }

  #finish(result: ClientFailure | undefined): void {
    if (this.#isDone) return;
    this.stop();
    this.#links.dropDoubles();
    this.#done(result);
  }
}
