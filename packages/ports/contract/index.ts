export { compressorContract } from './compressor.ts';
export { controlCodecContract } from './control-codec.ts';
export { hasherContract } from './hasher.ts';
export { type LogStoreHarness, logStoreContract } from './log-store.ts';
export { type NetworkHarness, networkContract } from './network.ts';
export { objectStoreContract } from './object-store.ts';
export { type LogSinkHarness, logSinkContract } from './observe.ts';
export { clockContract, randomContract, type TimeHarness, timersContract } from './platform.ts';
export { type StateStoreHarness, stateStoreContract } from './state-store.ts';
