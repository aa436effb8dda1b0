/** Store settings, importable without loading the server. */

export { loadConfig } from './load.ts';
export { planProcesses, processCount } from './processes.ts';
export type { StoreConfig } from './settings.ts';
export { environmentName, kebab, settingNames, settings } from './settings.ts';
