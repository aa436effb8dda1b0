/** Store settings, importable without loading the server. */
export type { ConfigSources, LoadedConfig } from './load.ts';
export { loadConfig } from './load.ts';
export { planProcesses, processCount } from './processes.ts';
export type { LogLevelName, Setting, StoreConfig } from './settings.ts';
export { environmentName, kebab, settingNames, settings } from './settings.ts';
