import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { Clock, Credential } from '@flotilla/ports';
import type { StoreNode } from '@flotilla/store';
import { formatAddress } from '@flotilla/transport';
import type { BrowsedPage, BrowsedRecord, LoadColumn, TrafficHistory } from '@flotilla/wire';
import { HttpError } from '../http-error.ts';
import type { KeyBrowser, KeyCaller } from './key-browser.ts';
import { type KeyHosts, keyQueryOf } from './key-request.ts';
import { recordedColumns } from './recorded-columns.ts';

/** The data that the console's pages request over HTTP. */
export interface ConsoleRoutes {
  prefixes(request: IncomingMessage): readonly string[];
  keys(request: IncomingMessage): Promise<BrowsedPage>;
  value(request: IncomingMessage): Promise<BrowsedRecord>;
  /** The last hour of one store. */
  traffic(request: IncomingMessage): Promise<readonly LoadColumn[]>;
}

export interface ConsoleRouteOptions {
  readonly node: Pick<StoreNode, 'traffic'>;
  readonly browser: KeyBrowser;
  readonly hosts: Omit<KeyHosts, 'hasTls'>;
  readonly clock: Clock;
  readonly credentialOf: (request: IncomingMessage) => Credential;
}

export function consoleRoutes(options: ConsoleRouteOptions): ConsoleRoutes {
  const { node, browser, hosts, clock, credentialOf } = options;
  const callerOf = (request: IncomingMessage): KeyCaller => ({
    credential: credentialOf(request),
    remoteAddress: formatAddress(request.socket.remoteAddress ?? '?', request.socket.remotePort ?? 0),
  });
  const queryOf = ({ headers, socket }: IncomingMessage): ReadonlyMap<string, Uint8Array> =>
    keyQueryOf(headers, { ...hosts, hasTls: socket instanceof TLSSocket });
  return {
    prefixes(request) {
      // It has no parameters, but the same protection from other sites.
      queryOf(request);
      return browser.prefixes(callerOf(request));
    },
    keys(request) {
      return browser.page(callerOf(request), Object.fromEntries(queryOf(request)));
    },
    value(request) {
      return browser.record(callerOf(request), queryOf(request).get('key'));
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
