export { checkOmittedStores } from './datadir/omitted-stores.ts';
export { runStoreProcess } from './process.ts';
export type { RunningStore } from './start-store.ts';
export { startStore } from './start-store.ts';
