// The load generator of the writers, or of the readers.
import type { ClientSettings } from '../slices/flotilla.ts';
import { serveJobs } from '../slices/generator.ts';
import { operationsOn, type Workload, type WorkloadSettings } from './workloads.ts';

const settings: ClientSettings & WorkloadSettings = JSON.parse(process.argv[2] ?? '');
const { connect }: typeof import('../../../packages/client/src/index.ts') = await import(settings.library);

const clients = await Array.fromAsync({ length: settings.clients }, () => connect(settings.options));
const operations = operationsOn(clients, settings);
await serveJobs((workload) => operations[workload as Workload]);
