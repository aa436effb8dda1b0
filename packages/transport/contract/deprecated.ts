// Former names, kept for compatibility.

export {
  /** @deprecated Use `MeshLab`. */
  MeshLab as FabricLab,
} from './mesh-lab.ts';
