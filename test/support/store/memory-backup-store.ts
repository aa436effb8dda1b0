import type { BackupStore } from '@flotilla/client';

export function memoryStore(): BackupStore {
  const files = new Map<string, Uint8Array>();
  return {
    write: async (name, data) => void files.set(name, Buffer.concat(await Array.fromAsync(data))),
    async *read(name) {
      const file = files.get(name);
      if (file === undefined) throw Object.assign(new Error(name), { code: 'ENOENT' });
      yield file;
    },
  };
}
