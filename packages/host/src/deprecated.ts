// Former names, kept for compatibility.

export type {
  /** @deprecated Use `HostStats`. */
  HostStats as HostFigures,
} from './stats.ts';
