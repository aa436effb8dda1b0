import type { TimerId } from '@flotilla/ports';
import { closedRoleNotes } from '@flotilla/wire/internal/cluster-role';
import { type ClientFailure, type FailureCode, failure } from '../failure.ts';
import { type ClientPorts, tuning } from '../options.ts';
import type { Link } from './link.ts';
import type { Links } from './links.ts';

const ADVICE = 'check that the cluster is running and that the endpoints are correct';
const CLUSTER_ADVICE = 'correct the endpoints, or the cluster ID if the cluster was restored or recovered';
const VERSION_ADVICE = 'see docs/operations/upgrading.md for the versions that work together';
const CREDENTIALS_ADVICE = 'give this client a token or a certificate that the cluster accepts';
const TLS_ADVICE = 'check the TLS settings of this client against those of the stores';
/** The transport's reasons for a handshake that failed although the store runs. */
const TLS_MISMATCH = /certificate|no TLS/;

const DNS_ADVICE = 'check the host names in the endpoints, and the DNS server of this machine';
const DNS_FAILURE = /the DNS lookup/;

/** A store says this only of an invalid token, but a proxy may mean a passing overload. */
const RATE_LIMITED = 'too-many-attempts';

/** Refusals that a retry cannot fix. */
const permanentRefusals: Readonly<Record<string, { readonly code: FailureCode; readonly advice: string }>> = {
  'wrong-cluster': { code: 'cluster-mismatch', advice: CLUSTER_ADVICE },
  'wrong-protocol': { code: 'protocol', advice: VERSION_ADVICE },
  unauthenticated: { code: 'refused', advice: CREDENTIALS_ADVICE },
  forbidden: { code: 'refused', advice: CREDENTIALS_ADVICE },
};

/**
 * Establishes the first connection. Dials the endpoints in random order, moving on as soon as one fails or is
 * slow. Succeeds on the first welcome. Fails, with each endpoint's reason, when all have failed or on
 * timeout.
 *
 * A single endpoint may be a load balancer that can pick a dead or foreign store, so it is dialled several times. There
 * is no backoff: it would not improve the odds, and would delay the error when the cluster is down.
 */
export class InitialConnection {
  readonly #ports: ClientPorts;
  readonly #links: Links;
  readonly #untried: Link[];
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
    this.#untried = links.all();
    this.#repeatsLeft = this.#untried.length === 1 ? tuning.singleEndpointDials - 1 : 0;
    for (let at = this.#untried.length - 1; at > 0; at--) {
      const other = ports.random.below(at + 1);
      const link = this.#untried[at] as Link;
      this.#untried[at] = this.#untried[other] as Link;
      this.#untried[other] = link;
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
    const refusal = this.#permanentRefusal();
    if (refusal !== undefined && refusal !== 'wrong-cluster') this.#repeatsLeft = 0;
    if (this.#untried.length > 0 || this.#repeatsLeft > 0) this.#dialNext();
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
    const link = this.#untried.shift() ?? this.#repeat();
    if (link === undefined || this.#isDone) return;
    this.#tried.push({ link, address: link.addresses[0] as string });
    link.readiness(this.#ports.clock.monoMs());
    if (this.#untried.length > 0)
      this.#next = this.#ports.timers.set(tuning.slowDial, () => this.#dialNext());
    else if (this.#repeatsLeft > 0)
      this.#next = this.#ports.timers.set(tuning.singleEndpointRedial, () => this.#dialNext());
  }

  /** Uses a separate link, so that a slow attempt continues in parallel. */
  #repeat(): Link | undefined {
    const [first] = this.#tried;
    if (first === undefined || this.#repeatsLeft === 0) return undefined;
    this.#repeatsLeft--;
    return this.#links.double(first.address);
  }

  #permanentRefusal(): string | undefined {
    const refusals = this.#tried.map(({ link }) => link.lastEnd?.refusal ?? '');
    // A foreign store says nothing about the other endpoints, whose stores may only be restarting.
    if (refusals.every((refusal) => refusal === 'wrong-cluster')) return refusals[0];
    return refusals.find(
      (refusal) => refusal !== 'wrong-cluster' && Object.hasOwn(permanentRefusals, refusal),
    );
  }

  #failure(): ClientFailure {
    const all = this.#tried.map(({ link, address }) => {
      return `${address}: ${link.lastEnd?.reason ?? link.dialProblem ?? `no response within ${this.#timeoutMs} ms`}`;
    });
    const reasons = [...new Set(all)];
    const isLimited = this.#tried.some(({ link }) => link.lastEnd?.refusal === RATE_LIMITED);
    const decisive = this.#permanentRefusal() ?? (isLimited ? RATE_LIMITED : '');
    const { code, advice } = permanentRefusals[decisive] ?? {
      code: 'unavailable',
      advice: adviceFor(reasons),
    };
    return failure(code, `no store could be used (${reasons.join('; ')}): ${advice}`, 'not-applied', {
      reasons,
      ...(decisive === '' ? {} : { reason: decisive }),
      ...this.#refusingRole(),
    });
  }

  /** Names a role if only closed clusters have refused the credentials. */
  #refusingRole(): { readonly role?: string } {
    const roles = this.#tried
      .flatMap(({ link }) => link.lastEnd ?? [])
      .filter(({ refusal }) => refusal === RATE_LIMITED || permanentRefusals[refusal]?.code === 'refused')
      .map(({ reason }) => Object.entries(closedRoleNotes).find(([, note]) => reason.includes(note))?.[0]);
    const [role] = roles;
    return role === undefined || roles.includes(undefined) ? {} : { role };
  }

  #finish(result: ClientFailure | undefined): void {
    if (this.#isDone) return;
    this.stop();
    this.#links.dropDoubles();
    this.#done(result);
  }
}

function adviceFor(reasons: readonly string[]): string {
  if (reasons.every((reason) => DNS_FAILURE.test(reason))) return DNS_ADVICE;
  return reasons.some((reason) => TLS_MISMATCH.test(reason)) ? TLS_ADVICE : ADVICE;
}
