export { MemoryObjectStore } from './memory-object-store.ts';
export { MemoryStore } from './memory-store.ts';
