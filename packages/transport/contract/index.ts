export { LabStore, MeshLab, RecordingHost, text } from './mesh-lab.ts';
export { realLab, TestNetwork, until } from './real-lab.ts';

// Former names, kept for compatibility.

export {
  /** @deprecated Use `MeshLab`. */
  MeshLab as FabricLab,
} from './mesh-lab.ts';
