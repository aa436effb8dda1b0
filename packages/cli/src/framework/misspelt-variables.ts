import { nearest } from '@flotilla/base';
import { type Environment, variable } from './globals.ts';

const PREFIX = 'FLOTILLA_';
const COMMAND_VARIABLES: readonly string[] = [
  'FLOTILLA_ENDPOINTS',
  'FLOTILLA_CLUSTER_ID',
  'FLOTILLA_REGION',
  'FLOTILLA_TLS_CA',
  'FLOTILLA_TLS_CERT',
  'FLOTILLA_TLS_KEY',
  'FLOTILLA_TLS_POST_QUANTUM',
  'FLOTILLA_TOKEN_FILE',
  'FLOTILLA_S3_ADDRESSING',
  'FLOTILLA_READINESS_ADDRESS',
  'FLOTILLA_INSPECT_ON_SIGUSR1',
];

/** Drops the endings that other programs have, as in `DATA_DIR` and `TLS_CA_FILE`. */
function stemOf(name: string): string {
  return name.slice(PREFIX.length).replace(/_?(?:FILES?|DIR|DIRECTORY|PATH|ADDR|ADDRESS)$/i, '');
}

async function variablesOf(command: string): Promise<readonly string[]> {
  if (command !== 'store') return COMMAND_VARIABLES;
  const { environmentName, settingNames } = await import('@flotilla/server/config');
  return [...COMMAND_VARIABLES, 'FLOTILLA_CONFIG', ...settingNames.map(environmentName)];
}

/**
 * Returns a warning for each unknown variable that resembles one of the command's. Other names are no mistake: Kubernetes
 * sets `FLOTILLA_PORT` and more for a service of that name, and applications have their own.
 */
export async function misspeltVariables(command: string, environment: Environment): Promise<string[]> {
  const known = await variablesOf(command);
  return Object.keys(environment).flatMap((name) => {
    const isUnknown = name.toUpperCase().startsWith(PREFIX) && !known.includes(name);
    if (!isUnknown || variable(environment, name) === undefined) return [];
    const match = (part: (name: string) => string): string | undefined => {
      const near = nearest(part(name), known.map(part));
      return known.find((each) => part(each) === near);
    };
    const meant = match(stemOf) ?? match((each) => each.slice(PREFIX.length));
    return meant === undefined ? [] : `the variable ${name} is ignored: did you mean ${meant}?`;
  });
}
