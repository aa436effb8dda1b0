export { formatAddress, type HostPort, parseAddress, senderOf } from './address.ts';
export { RunLengthCompressor, ZstdCompressor } from './compressors.ts';
export { Fabric } from './fabric/fabric.ts';
export type { FabricOptions } from './fabric/options.ts';
export { Traffic } from './fabric/traffic.ts';
export { defaultFabricTuning, type FabricTuning } from './fabric/tuning.ts';
export { copyOutOfFrame } from './frame-copy.ts';
export type { LineageStorage } from './lineage/ledger.ts';
export { ListenError } from './listen-error.ts';
export {
  type LinkPolicy,
  MemoryNetwork,
  MemoryNetworkHub,
  type MemoryNetworkOptions,
} from './memory-network.ts';
export { MsgpackColdCodec } from './msgpack-cold-codec.ts';
export { NodeClock, NodeRandom, NodeTimers, nodeJitter } from './node-world.ts';
export { PlainColdCodec } from './plain-cold-codec.ts';
export type { Refusal } from './refusal.ts';
export { type CertificateName, certificateNameIn, certificateNameText } from './tls/certificate-name.ts';
export { provenName } from './tls/proof.ts';
export { TlsIdentity, type TlsMaterial } from './tls/tls-identity.ts';
export { createWasmHasher } from './wasm-hasher.ts';
export { WsNetwork, type WsNetworkOptions } from './ws-network.ts';
export { defaultWsTuning, SUBPROTOCOL, type WsTuning } from './ws-tuning.ts';
