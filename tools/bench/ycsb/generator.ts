// The load generator of a Flotilla subject.
import type { ClientSettings } from '../slices/flotilla.ts';
import { type ReplaySettings, serveTraces } from './replay.ts';

const settings: ClientSettings & ReplaySettings = JSON.parse(process.argv[2] ?? '');
const { connect }: typeof import('../../../packages/client/src/index.ts') = await import(settings.library);

await serveTraces(settings, async () => {
  const db = await connect(settings.options);
  return {
    get: (key) => db.get(key),
    put: (key, value) => db.put(key, value),
    async scan(range) {
      let found = 0;
      for await (const _ of db.scan(range)) found++;
      return found;
    },
  };
});
