import type { IncomingMessage } from 'node:http';
import type { Clock, Credential } from '@flotilla/ports';
import type { StoreNode } from '@flotilla/store';
import { formatAddress } from '@flotilla/transport';
import type { BrowsedPage, BrowsedRecord, LoadColumn, TrafficHistory, UsageTable } from '@flotilla/wire';
import type { QueueList, QueueTable } from '@flotilla/wire/internal/work-queues';
import { HttpError } from '../http-error.ts';
import type { KeyBrowser, KeyCaller } from './key-browser.ts';
import { keyQueryOf } from './key-request.ts';
import { queueTable } from './queue-table.ts';
import { recordedColumns } from './recorded-columns.ts';
import type { UsageTableName } from './usage-tables.ts';

/** The data that the console's pages request over HTTP. */
export interface ConsoleRoutes {
  prefixes(request: IncomingMessage): readonly string[];
  keys(request: IncomingMessage): Promise<BrowsedPage>;
  value(request: IncomingMessage): Promise<BrowsedRecord>;
  queues(request: IncomingMessage): Promise<QueueTable>;
  usage(table: UsageTableName, request: IncomingMessage): Promise<UsageTable>;
  /** Returns the rights of a request for the names of keys. */
  accessOf(request: IncomingMessage): ReturnType<StoreNode['accessOf']>;
  /** The last hour of one store. */
  traffic(request: IncomingMessage): Promise<readonly LoadColumn[]>;
}

export interface ConsoleRouteOptions {
  readonly node: Pick<StoreNode, 'traffic' | 'queues' | 'accessOf'>;
  readonly browser: KeyBrowser;
  readonly clock: Clock;
  readonly credentialOf: (request: IncomingMessage) => Credential;
}

export function consoleRoutes(options: ConsoleRouteOptions): ConsoleRoutes {
  const { node, browser, clock, credentialOf } = options;
  const callerOf = (request: IncomingMessage): KeyCaller => ({
    credential: credentialOf(request),
    remoteAddress: formatAddress(request.socket.remoteAddress ?? '?', request.socket.remotePort ?? 0),
  });
  return {
    prefixes(request) {
      // It has no parameters, but the same protection from other sites.
      keyQueryOf(request.headers);
      return browser.prefixes(callerOf(request));
    },
    keys(request) {
      return browser.page(callerOf(request), Object.fromEntries(keyQueryOf(request.headers)));
    },
    value(request) {
      return browser.record(callerOf(request), keyQueryOf(request.headers).get('key'));
    },
    async queues(request) {
      keyQueryOf(request.headers);
      const access = node.accessOf(callerOf(request));
      return queueTable(await new Promise<QueueList>((resolve) => node.queues(access, resolve)));
    },
    usage(table, request) {
      return browser.usage(callerOf(request), table, keyQueryOf(request.headers));
    },
    accessOf(request) {
      return node.accessOf(callerOf(request));
    },
    async traffic({ url = '' }) {
      const storeId = new URLSearchParams(url.split('?')[1]).get('store') ?? '';
      const histories = await new Promise<ReadonlyMap<string, TrafficHistory>>((resolve) =>
        node.traffic(resolve, storeId),
      );
      if (histories.size === 0) throw new HttpError(404, 'the cluster has no such store');
      return Array.from(recordedColumns(histories, clock.wallMs()), (column) => ({ ...column, bands: [] }));
    },
  };
}
