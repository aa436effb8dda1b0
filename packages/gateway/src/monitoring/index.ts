export { Monitor } from './monitor.ts';
export { serveMonitor } from './monitor-server.ts';
