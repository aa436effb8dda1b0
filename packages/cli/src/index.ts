/** The flotilla command as a function, for tests and embedding. */
export type { Io } from './framework/command-spec.ts';
export { run } from './program.ts';
