// Former names, kept for compatibility.

export type {
  /** @deprecated Use `StoreStats`. */
  StoreStats as StoreFigures,
} from './stats.ts';
