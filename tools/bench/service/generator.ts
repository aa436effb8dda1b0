// A process of the service on Flotilla. All callers share one client.
import type { ClientSettings } from '../slices/flotilla.ts';
import { flotillaService } from './flotilla.ts';
import { flotillaTracker } from './flotilla-tracker.ts';
import { type ProcessSettings, serve } from './workloads.ts';

const settings: ClientSettings & ProcessSettings = JSON.parse(process.argv[2] ?? '');
const { connect }: typeof import('../../../packages/client/src/index.ts') = await import(settings.library);

const db = await connect(settings.options);

await serve(flotillaService(db), () => flotillaTracker(db, settings.variant), settings);
