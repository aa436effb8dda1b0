import type { ArchiveStore, TemporaryFile } from '@flotilla/client';

export function memoryStore(files: Map<string, Uint8Array> = new Map()): ArchiveStore {
  const within = (directory: string): [string, Uint8Array][] =>
    [...files].filter(([name]) => name.startsWith(`${directory}/`));
  return {
    write: async (name, data) => void files.set(name, Buffer.concat(await Array.fromAsync(data))),
    async *read(name) {
      const file = files.get(name);
      if (file === undefined) throw Object.assign(new Error(name), { code: 'ENOENT' });
      yield file;
    },
    directories: async () => [...new Set([...files.keys()].map((name) => name.split('/')[0] as string))],
    files: async (directory) => within(directory).map(([name, { length }]) => ({ name, bytes: length })),
    delete: async (name) => void files.delete(name),
    async deleteDirectory(directory) {
      for (const [name] of within(directory)) files.delete(name);
    },
  };
}

/** Holds up to 64 KiB. Virtual time would advance during the reads of a real file. */
export function memoryFile(): TemporaryFile {
  const file = new Uint8Array(65_536);
  return {
    write: (position, bytes) => file.set(bytes, position),
    read: async (position, into) => into.set(file.subarray(position, position + into.length)),
    close() {},
  };
}
