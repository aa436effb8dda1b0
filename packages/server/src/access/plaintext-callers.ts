import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { formatList, formatRoundedDuration, type StoreId } from '@flotilla/base';
import type { Clock, LogSink } from '@flotilla/ports';
import type { StatusProblem } from '@flotilla/wire';
import { routeOf } from './route-rules.ts';

const CALLERS_MAX = 256;
const SHOWN_MAX = 6;

export interface PlaintextCallersOptions {
  readonly storeId: StoreId;
  readonly userOf: (request: IncomingMessage) => string | undefined;
  readonly clock: Pick<Clock, 'monoMs'>;
  readonly log: LogSink;
}

/** Records who connects without TLS to a store with `--allow-plaintext`, and would fail without that setting. */
export class PlaintextCallers {
  readonly #options: PlaintextCallersOptions;
  /** Bounded by the limit on connections. */
  readonly #connected = new Map<Socket, string>();
  /** The least recent caller is first. */
  readonly #lastSeenMs = new Map<string, number>();

  constructor(options: PlaintextCallersOptions) {
    this.#options = options;
  }

  /** Call this for an HTTP request or a client's upgrade. */
  record(request: IncomingMessage): void {
    const { socket } = request;
    if (socket instanceof TLSSocket || socket.destroyed || this.#connected.has(socket)) return;
    const caller = this.#describe(request);
    if (!this.#lastSeenMs.has(caller)) this.#options.log.log('info', 'plaintext-caller', { caller });
    this.#touch(caller);
    this.#connected.set(socket, caller);
    socket.once('close', () => {
      this.#connected.delete(socket);
      this.#touch(caller);
    });
  }

  /** `peers` are the stores that are connected without TLS. */
  conditions(peers: readonly StoreId[]): StatusProblem[] {
    const { storeId, clock } = this.#options;
    const connected = new Set([...peers.map((id) => `store ${id}`), ...this.#connected.values()]);
    const earlier = [...this.#lastSeenMs].filter(([caller]) => !connected.has(caller)).reverse();
    const callers = [
      ...Array.from(connected, (caller) => `${caller} (now)`),
      ...earlier.map(([caller, atMs]) => `${caller} (${formatRoundedDuration(clock.monoMs() - atMs)} ago)`),
    ];
    const shown = callers.slice(0, SHOWN_MAX);
    if (callers.length > SHOWN_MAX) shown.push('more (see plaintext-caller in its log)');
    return [
      {
        code: 'plaintext-allowed',
        severity: 'advice',
        what: `store ${storeId} accepts connections without TLS, because of --allow-plaintext`,
        evidence:
          shown.length === 0
            ? 'no client has connected without TLS since it started'
            : `without TLS: ${formatList(shown)}`,
        next:
          peers.length > 0
            ? 'restart the stores without TLS one at a time, with certificates and --allow-plaintext'
            : 'when all clients, gateways, jobs, probes and scrapers use TLS, restart the stores one at a time without this setting',
        command: '',
      },
    ];
  }

  /** Contains no text that the caller has chosen. */
  #describe(request: IncomingMessage): string {
    const { name } = routeOf(request.url);
    const kind = name === '/client' ? 'client or gateway' : `HTTP ${name}`;
    const host = request.socket.remoteAddress?.replace(/^::ffff:/, '') ?? '?';
    const user = this.#options.userOf(request);
    return `${kind} from ${host}${user === undefined ? '' : ` as user ${user}`}`;
  }

  #touch(caller: string): void {
    const lastSeenMs = this.#lastSeenMs;
    lastSeenMs.delete(caller);
    lastSeenMs.set(caller, this.#options.clock.monoMs());
    if (lastSeenMs.size > CALLERS_MAX) lastSeenMs.delete(lastSeenMs.keys().next().value as string);
  }
}
