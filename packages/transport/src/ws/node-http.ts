import type * as nodeHttp from 'node:http';

/**
 * Loads `node:http` without an import. An import evaluates every export, and one of them loads an unused HTTP
 * and WebSocket client, which adds about 10% to startup time.
 */
export const http: typeof nodeHttp = process.getBuiltinModule('node:http');
