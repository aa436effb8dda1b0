import type { Metric } from '@flotilla/base';
import type { HttpTotals } from './http-totals.ts';

/** What the server of one protocol reports. */
export interface Monitored {
  readonly protocol: 'http' | 'redis';
  readonly listener: { readonly isOpen: boolean; readonly sockets: number };
  readonly budget: { readonly usedBytes: number };
  readonly totals: { readonly requests: number; readonly failures: number };
  /** Rejects unless a store answers. */
  probe(): Promise<void>;
}

interface Source {
  readonly isReady: boolean;
  readonly servers: readonly Monitored[];
  readonly http: HttpTotals;
  readonly certificateExpiresAtMs: number;
}

function byProtocol(read: (server: Monitored) => number): Pick<Metric<Source>, 'label' | 'read'> {
  return {
    label: 'protocol',
    read: ({ servers }) => servers.map((server) => [server.protocol, read(server)]),
  };
}

/** Absent at the descriptor limit, because Linux reports resident memory through a file. */
function residentBytes(): number | [] {
  try {
    return process.memoryUsage.rss();
  } catch {
    return [];
  }
}

export const gatewayMetrics: readonly Metric<Source>[] = [
  {
    name: 'flotilla_gateway_ready',
    kind: 'gauge',
    help: '1 if /readyz succeeds.',
    read: ({ isReady }) => Number(isReady),
  },
  {
    name: 'flotilla_gateway_connections',
    kind: 'gauge',
    help: 'Open connections of clients.',
    ...byProtocol(({ listener }) => listener.sockets),
  },
  {
    name: 'flotilla_gateway_buffered_bytes',
    kind: 'gauge',
    help: 'Partly received requests and unsent replies.',
    ...byProtocol(({ budget }) => budget.usedBytes),
  },
  {
    name: 'flotilla_gateway_requests_total',
    kind: 'counter',
    help: 'Answered requests and commands.',
    ...byProtocol(({ totals }) => totals.requests),
  },
  {
    name: 'flotilla_gateway_failures_total',
    kind: 'counter',
    help: 'Replies with 429, 5xx, TRYAGAIN, UNAVAILABLE or UNKNOWN.',
    ...byProtocol(({ totals }) => totals.failures),
  },
  {
    name: 'flotilla_gateway_http_replies_total',
    kind: 'counter',
    label: 'status',
    help: 'Replies of the HTTP API.',
    read: ({ http }) => http.byStatus,
  },
  {
    name: 'flotilla_gateway_http_request_seconds',
    kind: 'histogram',
    help: 'Time until the reply, except for watches and lock waits.',
    read: ({ http }) => http.durationsMs,
  },
  {
    name: 'flotilla_gateway_busy_seconds_total',
    kind: 'counter',
    help: 'Working time of the main thread. A rate near 1 is saturation.',
    read: () => performance.eventLoopUtilization().active / 1000,
  },
  {
    name: 'flotilla_certificate_left_seconds',
    kind: 'gauge',
    help: 'Time until a certificate expires; absent without TLS.',
    read: ({ certificateExpiresAtMs: atMs }) =>
      Number.isFinite(atMs) ? Math.floor((atMs - Date.now()) / 1000) : [],
  },
  {
    name: 'process_resident_memory_bytes',
    kind: 'gauge',
    help: 'Resident memory size in bytes.',
    read: residentBytes,
  },
];
