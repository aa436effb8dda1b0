import type { Admin, ConfigSummary } from '@flotilla/client';

/** Yields the summaries of all configs in order, starting at `first`. */
export async function* configHistory(admin: Admin, first = 0): AsyncGenerator<ConfigSummary> {
  for (let from = first; ;) {
    const { configs, more } = await admin.configs(from);
    yield* configs;
    const last = configs.at(-1);
    if (!more || last === undefined) return;
    from = last.number + 1;
  }
}
