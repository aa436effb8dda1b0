import type { Db } from '@flotilla/client';
import { connector } from './connect.ts';
import type { Globals } from './globals.ts';

/** Where a command gets its connections. */
export interface Connections {
  open(globals: Globals, timeoutMs: number): Promise<Db>;
  /** Called when the command ends. */
  release(database: Db): Promise<void>;
}

/** Connections that last for one command. */
export const ownConnections: Connections = {
  open: ({ endpoints, access, region, clusterId, timeoutGiven }, timeoutMs) =>
    connector.open(endpoints, timeoutMs, access, region, clusterId, !timeoutGiven),
  release: (database) => database.close(),
};
