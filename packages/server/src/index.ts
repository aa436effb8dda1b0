export { checkOmittedStores } from './datadir/omitted-stores.ts';
export type { StaticPage, StaticPages } from './http.ts';
export type { ProcessHooks } from './process.ts';
export { EXIT_BROKEN, runStoreProcess } from './process.ts';
export type { RunningStore, StartHooks } from './start-store.ts';
export { startStore } from './start-store.ts';
