export { formatAddress, parseAddress, senderOf } from './address.ts';
export { RunLengthCompressor, ZstdCompressor } from './codec/compressors.ts';
export { MsgpackControlCodec } from './codec/msgpack-codec.ts';
export { PlainControlCodec } from './codec/plain-codec.ts';
export type { LineageStorage } from './lineage/ledger.ts';
export type { LinkPolicy } from './memory/link-policy.ts';
export {
  MemoryNetwork,
  MemoryNetworkHub,
} from './memory/network.ts';
export type { PeerMeshOptions } from './peers/options.ts';
export { PeerMesh } from './peers/peer-mesh.ts';
export { Traffic } from './peers/traffic.ts';
export { defaultPeerMeshTuning } from './peers/tuning.ts';
export { acceptsConnection } from './platform/accepts-connection.ts';
export { NodeClock, NodeRandom, NodeTimers, nodeJitter } from './platform/node-platform.ts';
export { nodeSigning } from './platform/node-signing.ts';
export { realTimers } from './platform/real-timers.ts';
export { createWasmHasher } from './platform/wasm-hasher.ts';
export { certificateNameIn } from './tls/certificate-name.ts';
export { provenName } from './tls/peer-verification.ts';
export { TlsIdentity, type TlsMaterial } from './tls/tls-identity.ts';
export { copyOutOfFrame } from './ws/frame-copy.ts';
export { WsNetwork } from './ws/network.ts';
export type { WsNetworkOptions } from './ws/options.ts';
export type { Refusal } from './ws/refusal.ts';
export { defaultWsTuning, type WsTuning } from './ws/tuning.ts';
