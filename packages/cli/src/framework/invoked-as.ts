import type { Io } from './command-spec.ts';

/** Returns the words with which the user started the command, for examples and hints. */
export function invokedAs({
  npm_lifecycle_event: event,
  npm_lifecycle_script: script = '',
}: Io['environment']): string {
  if (event === 'npx' && /^['"]?flotilla\b/.test(script)) return 'npx flotilla';
  return script.includes('packages/cli/src/main.ts') ? 'npm run -s flotilla --' : 'flotilla';
}
