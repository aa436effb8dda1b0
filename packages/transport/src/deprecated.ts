// Former names, kept for compatibility.

export {
  /** @deprecated Use `MsgpackControlCodec`. */
  MsgpackControlCodec as MsgpackColdCodec,
} from './codec/msgpack-codec.ts';
export {
  /** @deprecated Use `PlainControlCodec`. */
  PlainControlCodec as PlainColdCodec,
} from './codec/plain-codec.ts';
export type {
  /** @deprecated Use `PeerMeshOptions`. */
  PeerMeshOptions as FabricOptions,
} from './peers/options.ts';
export {
  /** @deprecated Use `PeerMesh`. */
  PeerMesh as Fabric,
} from './peers/peer-mesh.ts';
export {
  /** @deprecated Use `defaultPeerMeshTuning`. */
  defaultPeerMeshTuning as defaultFabricTuning,
  /** @deprecated Use `PeerMeshTuning`. */
  type PeerMeshTuning as FabricTuning,
} from './peers/tuning.ts';
