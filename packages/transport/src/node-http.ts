import type * as nodeHttp from 'node:http';

/**
 * `node:http`, without importing it. An import reads all its exports, and one of them loads a whole HTTP and WebSocket
 * client that nobody here uses: that took a tenth of the time in which a command or a store starts.
 */
export const http: typeof nodeHttp = process.getBuiltinModule('node:http');
