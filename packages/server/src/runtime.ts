/** What a node of the Raft library shares with a store: its data directory, certificate and listener. */

export { storeIdentity } from './access/store-identity.ts';
export { openStorage } from './datadir/open-storage.ts';
export { PeerFiles } from './datadir/peer-files.ts';
export { DirectoryMonitor } from './health/directory-monitor.ts';
export { openListener } from './listen.ts';
